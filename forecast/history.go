package forecast

import "time"

// Sample is a measured value. Its Series has neither start nor values.
type Sample struct {
	Series Series
	At     time.Time
	Value  float64
}

// SeriesFilter selects stored series. Empty fields match all.
type SeriesFilter struct{ Kind, Object, ID string }

// TimeColumn summarizes a column of times, also stored as numbers (Ticks). Nulls and Future count rows, Days the days
// with rows; First and Last are the extreme values.
type TimeColumn struct {
	Name                      string
	Rows, Nulls, Future, Days int64
	First, Last               time.Time
}

// ColumnWish requests the extreme values of a column: with Length those of the length of its texts, with OnlyNulls
// none.
type ColumnWish struct {
	Name              string
	Length, OnlyNulls bool
}

// ColumnUse summarizes the current rows of a column: the smallest and largest value or length, with times in seconds
// since 1970, and NaN for none. Daily is the largest by the end of each day (UTC) from Start on, by the rows'
// creation time. It is empty if no column tells that.
type ColumnUse struct {
	ColumnWish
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

// Transactions are those that made the same kinds of changes. Writes has each kind with its table, such as
// "insert public.orders", in the order in which they came.
type Transactions struct {
	Writes []string
	Count  int64
}

// Expectation is how many changes of a table are expected in a bucket. It is stored before the bucket begins.
type Expectation struct {
	OID              uint32
	Bucket           time.Time
	RunID            int64
	Expected, Lo, Hi float64
}

// Reference is a foreign key between two tables, or a partition and a table above it, by qualified names.
type Reference struct{ Child, Parent string }

// PartitionRange is the range of a partition whose parent is partitioned by one integer or time column, Key. Times are
// seconds since 1970. Open ends, and both ends of a default partition, are infinite.
type PartitionRange struct {
	Partition, Parent, Key string
	Timed, Default         bool
	TopLevel               bool // the parent is not itself a partition
	From, Until            float64
}
