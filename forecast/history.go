package forecast

import "time"

// Sample is a measured value. Its Series has neither start nor values.
type Sample struct {
	Series Series
	At     time.Time
	Value  float64
}

// Reading is a single sample of a known series.
type Reading struct {
	At    time.Time
	Value float64
}

// SeriesFilter selects stored series. Empty fields match all.
type SeriesFilter struct{ Kind, Object, ID string }

// TimeColumn summarizes a column of timestamps, which may be stored as numbers (see Ticks). Nulls and Future count
// rows, and Days counts the days that have rows. First and Last are the extreme values.
type TimeColumn struct {
	Name                      string
	Rows, Nulls, Future, Days int64
	First, Last               time.Time
	KeyOrder, RowOrder        float64 // rank correlation with an integer key, and with the stored order; 0 if unknown
	Declared                  bool    // a user has named it as the creation time
}

// ColumnRequest requests a column's extreme values. With Length, it requests the extreme text lengths instead; with
// OnlyNulls, only the NULL count.
type ColumnRequest struct {
	Name              string
	Length, OnlyNulls bool
}

// ColumnUse summarizes a column's current rows. Min and Max are values or lengths, with times in Unix seconds and NaN
// for none. Daily is the running maximum at the end of each day (UTC) from Start, by the rows' creation time. It is
// empty without a created-at column.
type ColumnUse struct {
	ColumnRequest
	Nulls    int64
	Min, Max float64
	Start    time.Time
	Daily    []float64
}

// ChangeBucket counts the captured changes of a table in the time span that begins at At.
type ChangeBucket struct {
	OID                              uint32
	Relation                         string
	At                               time.Time
	Inserts, Updates, Deletes, Bytes int64
}

// MaxTransactionKinds limits the length of a list of Transactions, which has the most frequent ones.
const MaxTransactionKinds = 100

// Transactions counts the transactions that made the same kinds of changes. Writes lists each kind with its table, such
// as "insert public.orders", in order of occurrence.
type Transactions struct {
	Writes []string
	Count  int64
	Shapes []WriteShape // one for each write; nil if too few transactions are known
}

// WriteShape describes the first row of a write, without its values.
type WriteShape struct {
	// Classes numbers the columns whose values vary. Columns with the same number, also in other writes of the
	// transaction, have the same value.
	Classes map[string]int
	Null    []string // the columns that are always NULL
	HotRows int      // the effective number of rows that are written, if it is small; otherwise 0
}

// Expectation is the expected number of changes to a table in a bucket. It is stored before the bucket begins.
type Expectation struct {
	OID              uint32
	Bucket           time.Time
	RunID            int64
	Expected, Lo, Hi float64
}

// Reference is a foreign key between two tables, or links a partition to an ancestor. Names are qualified.
type Reference struct {
	Child, Parent string
	Guessed       bool // from the name of a column, without a constraint
}

// PartitionRange is the range of a partition whose parent is partitioned by one integer or time column, Key. Times are
// seconds since 1970. Open ends, and both ends of a default partition, are infinite.
type PartitionRange struct {
	Partition, Parent, Key string
	Timed, Default         bool
	TopLevel               bool // the parent is not itself a partition
	From, Until            float64
}

// PartitionOutlook describes the time partitions of a table, and those that would follow. Names and bounds are SQL.
type PartitionOutlook struct {
	Table, Last string
	Partitions  int
	End         time.Time     // of the last partition
	Width       time.Duration // of the last partition
	Next        []NextPartition

	Partman, Scheduled, HasEmptyDefault bool
	Retention                           time.Duration // 0 unless a job appears to drop old partitions
}

// NextPartition is a range partition that does not exist yet.
type NextPartition struct{ Name, From, To string }
