package archive

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"log/slog"
	"os"
	"strings"
	"testing"
)

func TestFullDiskStopsCollectionOfValues(t *testing.T) {
	t.Parallel()
	a := Open(Options{Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler)}, nil)
	live := map[[sha256.Size]byte]bool{}
	for _, value := range []string{"one", "two"} {
		w := a.Values().Writer()
		r, err := w.Add(strings.NewReader(value))
		if err != nil {
			t.Fatal(err)
		}
		live[r.Sum] = true
		if _, err := w.Finish(); err != nil {
			t.Fatal(err)
		}
	}

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if left, err := a.Values().collect(ctx, a.Values().List(), live, false); !errors.Is(err, context.Canceled) {
		t.Errorf("%d files are kept: %v; want %v", len(left), err, context.Canceled)
	}
	if files, err := os.ReadDir(a.Dir); len(files) != 2 || err != nil {
		t.Errorf("the folder has %v: %v; want 2", files, err)
	}
}

func TestCollectionKeepsOneCopyOfEachValue(t *testing.T) {
	t.Parallel()
	a := Open(Options{Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler)}, nil)
	v, value := a.Values(), bytes.Repeat([]byte("0123456789abcdef"), valuesSmall/16+1)
	write := func(values ...[]byte) (sum [sha256.Size]byte) {
		w := v.Writer()
		for _, b := range values {
			r, err := w.Add(bytes.NewReader(b))
			if err != nil {
				t.Fatal(err)
			}
			sum = r.Sum
		}
		files, err := w.Finish()
		if err != nil {
			t.Fatal(err)
		}
		if err := files[0].Verify(a.Dir); err != nil {
			t.Error(err)
		}
		return sum
	}

	write(value)
	write(value)
	sum := write([]byte("other"), []byte("other"), value)
	left, err := v.collect(t.Context(), v.List(), map[[sha256.Size]byte]bool{sum: true}, false)
	if err != nil || len(left) != 1 {
		t.Fatalf("%d files are kept: %v; want 1", len(left), err)
	}

	for _, f := range v.List() {
		if f != left[0] {
			v.drop(f.Name)
		}
	}
	if got, err := v.read(v.at[sum][0]); err != nil || !bytes.Equal(got, value) {
		t.Errorf("the value has %d bytes: %v", len(got), err)
	}
}

func TestExactCollectionRemovesDeadValueFromLargeFile(t *testing.T) {
	t.Parallel()
	v := Open(Options{Dir: t.TempDir()}, nil).Values()
	w := v.Writer()
	live, liveErr := w.Add(bytes.NewReader(make([]byte, valuesSmall)))
	_, deadErr := w.Add(strings.NewReader("dead"))
	files, err := w.Finish()
	if err := errors.Join(liveErr, deadErr, err); err != nil {
		t.Fatal(err)
	}

	left, err := v.collect(t.Context(), files, map[[sha256.Size]byte]bool{live.Sum: true}, true)
	if err != nil || len(left) != 1 || left[0].Rows != 1 {
		t.Errorf("files = %+v, %v; want one with one value", left, err)
	}
}
