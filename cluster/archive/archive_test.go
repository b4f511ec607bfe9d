package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"foreshadow/cluster/state"
)

// decisions gives pages as the replicated log makes them, each with one request, and the mark at which they end.
func decisions(t *testing.T, pages int) (made []*state.Page, to state.Mark) {
	t.Helper()
	s, index := state.New(), uint64(0)
	apply := func(c state.Command) state.Result {
		index++
		entry, err := state.Encode(state.Envelope{Stamp: state.Millis(1_000_000 + index), Command: c})
		if err != nil {
			t.Fatal(err)
		}
		res, err := s.Apply(index, entry)
		if err != nil || res.Refusal != nil {
			t.Fatalf("Apply: error = %v, refusal = %v, want neither", err, res.Refusal)
		}
		return res
	}

	apply(&state.Bootstrap{Cluster: "c1", Accounts: [2]string{"data", "platform"}, Members: []state.Member{
		{Login: "alice", Account: "data", Person: "alice"}, {Login: "bob", Account: "platform", Person: "bob"}}})
	for n := range uint64(pages) {
		apply(&state.Propose{By: "alice", Kind: state.CreateInstance, Nonce: strings.Repeat("0", 32),
			Target: state.Target{Agent: "a1", Source: "shop", Name: fmt.Sprint("i", n)}})
		apply(&state.Withdraw{By: "alice", ID: n + 1})
		made = append(made, apply(&state.Archive{Requests: 1 << 40, Entries: 1 << 40}).Page)
	}
	return made, s.Archived()
}

func open(t *testing.T, dir string, pages ...*state.Page) *Store {
	t.Helper()
	s, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range pages {
		if err := s.Put(p); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func TestStoreFindsEverythingAfterRestart(t *testing.T) {
	t.Parallel()
	pages, to := decisions(t, 3)
	dir := filepath.Join(t.TempDir(), "a [b-", "archive")
	if err := open(t, dir, pages...).Sync(); err != nil {
		t.Fatal(err)
	}

	s := open(t, dir)
	if n, _ := s.Gap(to); n != 0 {
		t.Errorf("page %d is missing", n)
	}
	if err := s.Verify(context.Background(), to); err != nil {
		t.Error(err)
	}
	if r, err := s.Request(2); err != nil || r.ID != 2 || r.Phase != state.Withdrawn {
		t.Errorf("request 2: %+v %v, want WITHDRAWN", r, err)
	}

	if _, err := s.Request(4); !errors.Is(err, ErrMissing) {
		t.Errorf("request 4: %v, want ErrMissing", err)
	}
	for _, e := range pages[1].Entries {
		if hash, err := s.EntryHash(e.Seq); err != nil || hash != e.Hash {
			t.Errorf("entry %d: %q %v, want %q", e.Seq, hash, err, e.Hash)
		}
	}
	if last := s.Latest(to, 2); len(last) != 2 || last[0].To != pages[1].To || last[1].To != to {
		t.Errorf("the last two pages: %+v, want them to end at %v and %v", last, pages[1].To, to)
	}
}

// A missing, foreign or truncated page is copied again. An altered page is evidence of tampering, and is kept.
func TestGapReportsMissingButNotAlteredPages(t *testing.T) {
	t.Parallel()
	pages, to := decisions(t, 3)
	text, err := pages[1].Encode()
	if err != nil {
		t.Fatal(err)
	}

	for what, c := range map[string]struct {
		text []byte
		gap  uint64
	}{
		"gone": {nil, 2}, "empty": {[]byte{}, 2}, "cut short": {text[:len(text)-20], 2},
		"altered": {bytes.Replace(text, []byte(`"WITHDRAWN"`), []byte(`"EXECUTED"`), 1), 0},
	} {
		dir := t.TempDir()
		s := open(t, dir, pages...)
		path := filepath.Join(dir, "page-00000002.jsonl")
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		if c.text != nil {
			if err := os.WriteFile(path, c.text, 0o600); err != nil {
				t.Fatal(err)
			}
		}

		for _, s := range []*Store{s, open(t, dir)} {
			if s.Verify(context.Background(), to) == nil {
				t.Errorf("%s: Verify succeeded, want an error", what)
			}
			n, end := s.Gap(to)
			if n != c.gap || n != 0 && end != pages[1].To {
				t.Errorf("%s: page %d is to be copied, up to %+v", what, n, end)
			}
		}
		s = open(t, dir, pages[1])
		if err := s.Verify(context.Background(), to); err != nil {
			t.Errorf("%s, and copied again: %v", what, err)
		}
	}

	other := open(t, t.TempDir(), pages...)
	to.Decided = strings.Repeat("0", 64)
	if n, _ := other.Gap(to); n != 3 {
		t.Errorf("of another history, page %d is to be copied", n)
	}
}

func TestUnwrittenPageStaysReadableUntilSpaceReturns(t *testing.T) {
	t.Parallel()
	pages, to := decisions(t, 1)
	dir := t.TempDir()
	s := open(t, dir)
	if err := os.Mkdir(filepath.Join(dir, "page-00000001.jsonl.part"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := s.Put(pages[0]); err == nil {
		t.Fatal("the disk has taken it")
	}
	if err := s.Verify(context.Background(), to); err != nil {
		t.Error(err)
	}
	if err := s.Sync(); err != nil {
		t.Fatal(err)
	}
	if err := open(t, dir).Verify(context.Background(), to); err != nil {
		t.Error(err)
	}
}

// A snapshot may be written while pages are copied from another agent: both have the archive synced.
func TestConcurrentSyncsSucceed(t *testing.T) {
	t.Parallel()
	pages, to := decisions(t, 40)
	s := open(t, t.TempDir())
	var all sync.WaitGroup
	for part := range 4 {
		all.Go(func() {
			for _, p := range pages[part*10 : part*10+10] {
				if err := errors.Join(s.Put(p), s.Sync()); err != nil {
					t.Error(err)
				}
			}
		})
	}
	all.Wait()
	if err := s.Verify(context.Background(), to); err != nil {
		t.Error(err)
	}
}
