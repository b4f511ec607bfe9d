package history

// Comparison is the result of comparing one table with the primary. LSN is that of the last snapshot, or zero if the
// rows could not be compared. Detail may contain values of differing rows; Hint suggests a remedy.
type Comparison struct {
	OID       uint32
	Relation  string
	State     string
	LSN       LSN
	Rows      int64 // on the primary
	Chunks    int64
	Differing int64 // lower bound
	Detail    string
	Hint      string
}
