package iceberg

import (
	"context"
	"slices"
	"testing"
)

type listing struct {
	Store
	names []string
}

func (l listing) List(context.Context) ([]string, error) { return l.names, nil }

func TestDataFilesCoverRangeOfCommits(t *testing.T) {
	t.Parallel()
	names := []string{"data/0000000000000010-a.parquet", "data/0000000000000020-a.parquet", "data/0000000000000020-b.parquet",
		"data/0000000000000030-a.parquet", "data/0000000000000040-a.parquet", "metadata/1.avro"}
	got, err := New(Options{Store: listing{names: names}}).DataFiles(t.Context(), 0x25, 0x30)
	if want := names[1:4]; err != nil || !slices.Equal(got, want) {
		t.Errorf("files = %q, %v; want %q", got, err, want)
	}
}
