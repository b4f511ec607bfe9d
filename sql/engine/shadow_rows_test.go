package engine

import (
	"errors"
	"io"
	"testing"
	"time"

	"foreshadow/sql/sqlerr"
)

// leavingRows signals when its snapshot is released.
type leavingRows struct {
	wideRows
	left chan struct{}
}

func (l *leavingRows) Leave() (ended bool, err error) {
	defer close(l.left)
	return l.wideRows.left == 0, nil
}

// The client gets an error when it continues to read.
func TestIdlePortalReleasesItsSnapshot(t *testing.T) {
	t.Parallel()
	s := &querySession{e: &Engine{running: newLimiter(2)}}
	for rows, want := range map[int]string{3: sqlerr.SnapshotTooOld, 1: ""} {
		checkIdleTimeout(t, s, rows, want)
	}
}

func checkIdleTimeout(t *testing.T, s *querySession, rows int, want string) {
	t.Helper()
	inner := &leavingRows{wideRows{left: rows}, make(chan struct{})}
	r := &shadowRows{Rows: &prefetchedRows{Rows: inner}, running: begin(t.Context()), s: s, idleTimeout: time.Hour}
	r.Pause()
	if _, err := r.Next(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.idleTimeout = time.Millisecond
	r.Pause()
	<-inner.left
	if _, err := r.Next(t.Context()); want == "" && !errors.Is(err, io.EOF) || want != "" && sqlerr.Code(err) != want {
		t.Errorf("after the rest, of %d batches: %v", rows, err)
	}
	if err := r.Close(); err != nil {
		t.Error(err)
	}
}
