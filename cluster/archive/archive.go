// Package archive stores old decisions on disk, one immutable file per page. The replicated log determines the contents
// of each page, so all agents have identical pages.
package archive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"foreshadow/cluster/durable"
	"foreshadow/cluster/state"
)

// ErrMissing means that a page has not yet been copied from another agent.
var ErrMissing = errors.New("this agent is still copying the archive from the others")

// Store is the directory of one agent's pages. It is safe for concurrent use.
type Store struct {
	dir string

	syncing  sync.Mutex // serializes Sync, which trims unsynced only after syncing
	mu       sync.Mutex
	heads    map[uint64]state.PageHead
	waiting  map[uint64][]byte // pages not yet written because the disk is full
	unsynced []uint64          // pages written but not yet synced
}

// Open indexes the pages in dir, creating dir if necessary.
func Open(dir string) (*Store, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("create the archive directory: %w", err)
	}
	s := &Store{dir: dir, heads: map[uint64]state.PageHead{}, waiting: map[uint64][]byte{}}
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("list the archive: %w", err)
	}
	for _, f := range files {
		path := filepath.Join(dir, f.Name())
		h, err := head(path)
		if err != nil || s.path(h.To.Pages) != path {
			continue // not a page, or truncated; the log or another agent has it
		}
		s.heads[h.To.Pages] = h
	}
	return s, nil
}

func head(path string) (state.PageHead, error) {
	f, err := os.Open(path)
	if err != nil {
		return state.PageHead{}, err
	}
	defer f.Close()
	return state.ReadPageHead(f)
}

func (s *Store) path(page uint64) string {
	return filepath.Join(s.dir, fmt.Sprintf("page-%08d.jsonl", page))
}

// Put stores or replaces a page. If the write fails, the page stays in memory and Sync retries.
func (s *Store) Put(p *state.Page) error {
	text, err := p.Encode()
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	n := p.To.Pages
	s.heads[n] = p.PageHead
	s.waiting[n] = text
	return s.write(n)
}

// write atomically writes a waiting page to its file. It leaves fsync to Sync, so that applying a command does not wait
// for the disk. The caller holds s.mu.
func (s *Store) write(n uint64) error {
	part := s.path(n) + ".part"
	err := os.WriteFile(part, s.waiting[n], 0o600)
	if err == nil {
		err = os.Rename(part, s.path(n))
	}
	if err != nil {
		return errors.Join(fmt.Errorf("write page %d of the archive: %w", n, err), os.RemoveAll(part))
	}
	delete(s.waiting, n)
	s.unsynced = append(s.unsynced, n)
	return nil
}

// Sync makes all pages durable. Until it returns, the log must retain the entries that the pages were built from.
func (s *Store) Sync() error {
	s.syncing.Lock()
	defer s.syncing.Unlock()
	s.mu.Lock()
	for n := range s.waiting {
		if err := s.write(n); err != nil {
			s.mu.Unlock()
			return err
		}
	}

	written := slices.Clone(s.unsynced)
	s.mu.Unlock()
	if len(written) == 0 {
		return nil
	}
	var err error
	for _, n := range written {
		err = errors.Join(err, durable.Sync(s.path(n)))
	}

	if err = errors.Join(err, durable.Sync(s.dir)); err != nil {
		return fmt.Errorf("sync the archive: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unsynced = s.unsynced[len(written):]
	return nil
}

// Text returns the encoded form of a page.
func (s *Store) Text(n uint64) ([]byte, error) {
	s.mu.Lock()
	text, waits := s.waiting[n]
	_, known := s.heads[n]
	s.mu.Unlock()
	switch {
	case waits:
		return text, nil
	case !known:
		return nil, fmt.Errorf("page %d of the archive: %w", n, ErrMissing)
	}
	b, err := os.ReadFile(s.path(n))
	if err != nil {
		return nil, fmt.Errorf("read the archive: %w", err)
	}
	return b, nil
}

// Page reads a page. A deleted or truncated page is marked as missing, so that it is copied from another agent.
func (s *Store) Page(n uint64) (*state.Page, error) {
	b, err := s.Text(n)
	broken := errors.Is(err, fs.ErrNotExist)
	var p *state.Page
	if err == nil {
		p, err = state.DecodePage(b)
		broken = err != nil
	}
	if broken {
		s.mu.Lock()
		delete(s.heads, n)
		s.mu.Unlock()
	}
	return p, err
}

// Latest returns up to most pages that precede a mark, oldest first. Missing pages are skipped.
func (s *Store) Latest(to state.Mark, most uint64) (pages []*state.Page) {
	for n := to.Pages - min(to.Pages, most) + 1; n <= to.Pages; n++ {
		if p, err := s.Page(n); err == nil {
			pages = append(pages, p)
		}
	}
	return pages
}

// Request finds a request.
func (s *Store) Request(id uint64) (state.Request, error) {
	for _, n := range s.where(func(h state.PageHead) bool { return h.First <= id && id <= h.Last }) {
		p, err := s.Page(n)
		if err != nil {
			return state.Request{}, err
		}
		for _, r := range p.Requests {
			if r.ID == id {
				return *r, nil
			}
		}
	}
	return state.Request{}, fmt.Errorf("request %d: %w", id, ErrMissing)
}

// EntryHash returns the hash of an audit entry.
func (s *Store) EntryHash(seq uint64) (string, error) {
	entries, err := s.Entries(seq)
	if err != nil {
		return "", err
	}
	return entries[0].Hash, nil
}

// Entries returns audit entry seq and the entries that follow it in the same page.
func (s *Store) Entries(seq uint64) ([]state.AuditEntry, error) {
	pages := s.where(func(h state.PageHead) bool { return h.From.Entries < seq && seq <= h.To.Entries })
	if len(pages) == 0 {
		return nil, fmt.Errorf("audit entry %d: %w", seq, ErrMissing)
	}
	p, err := s.Page(pages[0])
	if err != nil {
		return nil, err
	}
	return p.Entries[seq-p.From.Entries-1:], nil
}

func (s *Store) where(fits func(state.PageHead) bool) (pages []uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for n, h := range s.heads {
		if fits(h) {
			pages = append(pages, n)
		}
	}
	slices.Sort(pages)
	return pages
}

// Gap returns the number and expected end mark of the last page before to that is missing or does not chain to its
// successor. The number is 0 if the archive is complete.
func (s *Store) Gap(to state.Mark) (uint64, state.Mark) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for to.Pages > 0 {
		h, ok := s.heads[to.Pages]
		if !ok || h.To != to || h.From.Pages != to.Pages-1 {
			return to.Pages, to
		}
		to = h.From
	}
	return 0, to
}

// Verify recomputes every hash in the archive, from a mark back to the first decision.
func (s *Store) Verify(ctx context.Context, to state.Mark) error {
	return s.Read(ctx, to, func(*state.Page) {})
}

// Read verifies each page before a mark and passes it to each, newest first.
func (s *Store) Read(ctx context.Context, to state.Mark, each func(*state.Page)) error {
	for to.Pages > 0 {
		if err := ctx.Err(); err != nil {
			return err
		}
		p, err := s.Page(to.Pages)
		if err == nil {
			err = p.Check(to)
		}
		if err != nil {
			return err
		}
		each(p)
		to = p.From
	}
	if to != (state.Mark{}) {
		return errors.New("the archive does not begin with the first decision")
	}
	return nil
}
