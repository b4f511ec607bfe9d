package shadow

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/objectstore"
	"foreshadow/agent/shadow/offsite"
	"foreshadow/sql/history"
)

func TestRestoredBackupNeverReplacesLaterOffsiteHistory(t *testing.T) {
	t.Parallel()
	s, _, _ := storageOf(t)
	dir, backup := t.TempDir(), filepath.Join(t.TempDir(), "backup")
	d := start(t, dir)
	load(t, d, &numbers, 1)
	grow := func(c *offsite.Copy, from, to history.LSN) error {
		t.Helper()
		for at := from; at <= to; at += 10 {
			if err := errors.Join(d.Append(t.Context(), []change.Tx{numberedTx(at)}), d.Seal()); err != nil {
				t.Fatal(err)
			}
		}
		return c.Leave(t.Context(), d.archive) // whoever comes next need not wait
	}

	if err := errors.Join(grow(copyTo(s), 10, 20), d.Close(), os.CopyFS(backup, os.DirFS(dir))); err != nil {
		t.Fatal(err)
	}
	d = start(t, dir)
	if err := errors.Join(grow(copyTo(s), 30, 40), d.Close()); err != nil {
		t.Fatal(err)
	}

	for from := history.LSN(30); from < 100; from += 30 {
		d = start(t, backup)
		c := copyTo(s)
		for _, err := range []error{c.Update(t.Context(), d.archive), grow(c, from, from+20)} {
			if err == nil || !strings.Contains(err.Error(), "later state") {
				t.Errorf("from %d on: %v; want a mention of %q", from, err, "later state")
			}
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
	}

	d = start(t, dir)
	defer d.Close()
	if err := grow(copyTo(s), 50, 50); err != nil {
		t.Errorf("the agent whose history it is: %v", err)
	}
}

func TestReturningHostDoesNotReplaceItsSuccessor(t *testing.T) {
	t.Parallel()
	s, _, _ := storageOf(t)
	dir := t.TempDir()
	d := start(t, dir)
	load(t, d, &numbers, 1)
	grow := func(d *DB, from, to history.LSN) {
		t.Helper()
		for at := from; at <= to; at += 10 {
			if err := errors.Join(d.Append(t.Context(), []change.Tx{numberedTx(at)}), d.Seal()); err != nil {
				t.Fatal(err)
			}
		}
	}

	grow(d, 10, 10)
	if err := copyTo(s).Leave(t.Context(), d.archive); err != nil {
		t.Fatal(err)
	}
	grow(d, 20, 90)
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}

	second := restored(t, s)
	defer second.Close()
	grow(second, 20, 30)
	if err := copyTo(s).Leave(t.Context(), second.archive); err != nil {
		t.Fatal(err)
	}
	d = start(t, dir)
	defer d.Close()
	if err := copyTo(s).Update(t.Context(), d.archive); err == nil || !strings.Contains(err.Error(), "later state") {
		t.Errorf("the first host: %v; want a mention of %q", err, "later state")
	}
}

// forgetful loses the answer to what is written once it is tired, and answers no more.
type forgetful struct {
	*objectstore.Store
	tired, gone bool
}

func (s *forgetful) Swap(ctx context.Context, name string, content []byte, tag string) (string, bool, error) {
	now, ok, err := s.Store.Swap(ctx, name, content, tag)
	s.gone = s.tired
	return now, ok && !s.tired, err // a second attempt finds another object
}

func (s *forgetful) Read(ctx context.Context, name string) (io.ReadCloser, string, error) {
	if s.gone {
		return nil, "", errors.New("no answer")
	}
	return s.Store.Read(ctx, name)
}

func TestUnacknowledgedUploadIsRecognizedAfterRestart(t *testing.T) {
	t.Parallel()
	s, _, _ := storageOf(t)
	d := start(t, t.TempDir())
	defer d.Close()
	load(t, d, &numbers, 1)
	flaky := &forgetful{Store: s}
	c := offsite.New(offsite.Options{Store: flaky, Interval: time.Hour})
	if err := errors.Join(d.Seal(), c.Update(t.Context(), d.archive)); err != nil {
		t.Fatal(err)
	}

	if err := errors.Join(d.Append(t.Context(), []change.Tx{numberedTx(10)}), d.Seal()); err != nil {
		t.Fatal(err)
	}
	flaky.tired = true
	for range 2 {
		if err := c.Update(t.Context(), d.archive); err == nil {
			t.Error("the copy counts as stored")
		}
	}

	next := copyTo(s)
	err := next.Update(t.Context(), d.archive)
	for err != nil && strings.Contains(err.Error(), "if it is silent") {
		err = next.Update(t.Context(), d.archive)
	}
	if err != nil {
		t.Error(err)
	}
}
