package iceberg

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/objectstore"
	"foreshadow/agent/shadow/objectstore/storetest"
)

// failing is a storage whose n-th call fails, before or after it did what was asked.
type failing struct {
	*objectstore.Store
	calls, at int
	after     bool
}

var errFailed = errors.New("failed")

func (f *failing) call(do func() error) error {
	f.calls++
	if f.calls != f.at {
		return do()
	}
	if f.after {
		_ = do()
	}
	return errFailed
}

func (f *failing) Put(ctx context.Context, name, file string) error {
	return f.call(func() error { return f.Store.Put(ctx, name, file) })
}

func (f *failing) Swap(ctx context.Context, name string, b []byte, tag string) (now string, ok bool, err error) {
	err = f.call(func() (err error) { now, ok, err = f.Store.Swap(ctx, name, b, tag); return err })
	return now, ok, err
}

func (f *failing) Delete(ctx context.Context, name string) error {
	return f.call(func() error { return f.Store.Delete(ctx, name) })
}

// changes gives one transaction at a time, up to end.
func changes(end *int) func(context.Context, change.Range, string) (change.Range, error) {
	return func(_ context.Context, from change.Range, file string) (c change.Range, err error) {
		if int(from.Last) >= *end {
			return c, nil
		}
		next := from.Last + 1
		c = change.Range{Rows: 1, First: next, Last: next, At: time.Unix(int64(next), 1000), Stream: "1"}
		return c, os.WriteFile(file, fmt.Appendf(nil, "%d ", next), 0o600)
	}
}

func open(t *testing.T, s Store, end *int) *Table {
	return New(Options{Store: s, Dir: t.TempDir(), System: func() string { return "1" }, Changes: changes(end),
		Has: func(context.Context, change.Range) (bool, error) { return false, nil }, Log: slog.New(slog.DiscardHandler)})
}

// content reads all files of the table's last state, as a new reader finds them.
func content(t *testing.T, s *objectstore.Store) string {
	t.Helper()
	reader := open(t, s, new(int))
	if err := reader.refresh(t.Context(), "1"); err != nil {
		t.Fatal(err)
	}
	all, err := reader.manifests(t.Context(), reader.state.current())
	if err != nil {
		t.Fatal(err)
	}

	var parts []string
	for _, m := range all {
		entries, err := readAvro[manifestEntry](t.Context(), reader, m.Path)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range entries {
			r, _, err := s.Read(t.Context(), reader.object(e.File["file_path"].(string)))
			if err != nil {
				t.Fatal(err)
			}
			b, err := io.ReadAll(r)
			if err != nil {
				t.Fatal(err)
			}
			parts = append(parts, string(b))
		}
	}
	return strings.Join(parts, "")
}

func storage(t *testing.T) (*storetest.Server, *objectstore.Store) {
	t.Helper()
	server, key := storetest.Start(t)
	s, err := objectstore.New(objectstore.Options{URL: "s3://" + storetest.Bucket + "/lake", Endpoint: server.URL,
		Region: "x", CredentialsFile: key})
	if err != nil {
		t.Fatal(err)
	}
	return server, s
}

func TestInterruptedWriterAppendsEachChangeOnce(t *testing.T) {
	t.Parallel()
	for _, after := range []bool{false, true} {
		for at := 1; ; at++ {
			_, s := storage(t)
			end, f := 3, &failing{Store: s, at: at, after: after}
			failed := open(t, f, &end).Append(t.Context())
			end = 4
			if err := open(t, s, &end).Append(t.Context()); err != nil {
				t.Fatalf("after write %d failed: %v", at, err)
			}
			if got := content(t, s); got != "1 2 3 4 " {
				t.Errorf("after write %d failed (having an effect: %v) the table has %q", at, after, got)
			}
			if failed == nil {
				if at < 10 {
					t.Errorf("only %d writes, want at least 10", at-1)
				}
				break
			}
		}
	}
}

func TestOldMetadataFilesExpire(t *testing.T) {
	t.Parallel()
	server, s := storage(t)
	end := keptSnapshots + 10
	if err := open(t, s, &end).Append(t.Context()); err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(content(t, s), " "); n != end {
		t.Errorf("changes = %d, want %d", n, end)
	}
	server.Objects(func(all map[string][]byte) {
		var names []string
		for name := range all {
			if strings.Contains(name, "/metadata/") {
				names = append(names, name)
			}
		}
		slices.Sort(names)
		if len(names) != 3*keptSnapshots+1 { // a state, a list and a manifest for each, and the hint
			t.Errorf("%d files: %q; want %v", len(names), names, 3*keptSnapshots+1)
		}
	})
}

func TestTableOfAnotherPrimaryIsRefusedUnlessUpgraded(t *testing.T) {
	t.Parallel()
	_, s := storage(t)
	end := 1
	if err := open(t, s, &end).Append(t.Context()); err != nil {
		t.Fatal(err)
	}
	other := open(t, s, &end)
	other.System = func() string { return "2" }
	if err := other.Append(t.Context()); err == nil || !strings.Contains(err.Error(), "another primary") {
		t.Errorf("appended to it: %v; want a mention of %q", err, "another primary")
	}
	end = 2
	other.Has = func(_ context.Context, last change.Range) (bool, error) {
		return last.Last == 1 && last.At.Unix() == 1, nil
	}
	if err := other.Append(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := other.state.Properties[systemProperty]; got != "2" || other.version != 2 {
		t.Errorf("version %d is of primary %s, want version 2 of primary 2", other.version, got)
	}
}

func TestSummaryRecordsMissingChanges(t *testing.T) {
	t.Parallel()
	_, s := storage(t)
	end := 2
	if err := open(t, s, &end).Append(t.Context()); err != nil {
		t.Fatal(err)
	}

	end = 3
	table := open(t, s, &end)
	table.Changes = func(ctx context.Context, from change.Range, file string) (change.Range, error) {
		if !from.At.Equal(time.Unix(int64(from.Last), 1000)) || from.Stream != "1" {
			t.Errorf("the table ends with %+v, want its commit's time and stream 1", from)
		}
		c, err := changes(&end)(ctx, from, file)
		c.Broken = true
		return c, err
	}

	if err := table.Append(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := table.state.current().Summary[brokenSummary]; got != "0/2" {
		t.Errorf("changes are missing after %q, want 0/2", got)
	}
}

// TestTableOfEarlierReleaseCanBeContinued appends to a table that an earlier version wrote with iceberg-go. A new table
// with the same changes must have the same manifests, apart from random IDs and names.
func TestTableOfEarlierReleaseCanBeContinued(t *testing.T) {
	t.Parallel()
	_, stored := storage(t)
	files, _ := filepath.Glob("testdata/stored/*/*")
	for _, file := range files {
		if err := stored.Put(t.Context(), strings.TrimPrefix(file, "testdata/stored/"), file); err != nil {
			t.Fatal(err)
		}
	}
	_, fresh := storage(t)
	for end := 2; end <= 3; end++ {
		if diff := cmp.Diff(appendAndDescribe(t, stored, end), appendAndDescribe(t, fresh, end)); diff != "" {
			t.Errorf("after %d changes: %s", end, diff)
		}
	}
	if got := content(t, stored); len(files) == 0 || got != "1 2 3 " {
		t.Errorf("the table from %d files has %q, want 1 2 3", len(files), got)
	}
}

// appendAndDescribe returns a table's schema and the records of its only manifest, without the random values.
func appendAndDescribe(t *testing.T, s Store, end int) []any {
	t.Helper()
	table := open(t, s, &end)
	if err := table.Append(t.Context()); err != nil {
		t.Fatal(err)
	}
	list, err := table.manifests(t.Context(), table.state.current())
	if err != nil || len(list) != 1 {
		t.Fatalf("manifests: %v, %v; want 1", list, err)
	}
	entries, err := readAvro[manifestEntry](t.Context(), table, list[0].Path)
	if err != nil {
		t.Fatal(err)
	}
	for i, e := range entries {
		if *e.Snapshot != table.state.Snapshots[i].ID {
			t.Errorf("entry %d belongs to snapshot %d, want %v", i, *e.Snapshot, table.state.Snapshots[i].ID)
		}
		entries[i].Snapshot, e.File["file_path"] = nil, ""
	}
	list[0].Path, list[0].Length, list[0].Snapshot = "", 0, 0
	return []any{table.state.Schemas, table.state.Specs, list, entries}
}
