package postgres

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

// Copy is the target of Clone and CloneFiles. Its directory may have any contents, but no process may use them.
// Files that differ are compared block by block, and after a failure the directory is removed.
//
// A Copy remembers which files it has made equal, and skips them while neither side changes. It does so only in memory,
// so a new Copy compares all files.
type Copy struct {
	Dir string // may be changed when the directory is renamed
	// Omitted has the relative paths of directories and relations that are not copied. A relation has that of its first segment.
	Omitted map[string]bool

	began    time.Time           // by the file system's clock; zero unless Begin was called
	previous map[string]filePair // the value of equal before Begin

	mu    sync.Mutex
	equal map[string]filePair // by relative path
}

// filePair identifies an original and a copy that had the same contents.
type filePair struct{ original, copied fileVersion }

// fileVersion changes with each write to a file, except in the clock tick of the previous write.
type fileVersion struct {
	inode             uint64
	size              int64
	modified, changed unix.Timespec
}

func versionOf(st *unix.Stat_t) fileVersion { return fileVersion{st.Ino, st.Size, st.Mtim, st.Ctim} }

// Begin starts a copy whose files will be remembered. Originals that change from this clock tick on are not, because
// another write could leave their times as they are. If the original is running, a checkpoint must follow, which waits
// for the writes that have set a file's times but not yet its contents.
func (c *Copy) Begin() error {
	if err := os.MkdirAll(c.Dir, 0o700); err != nil {
		return err
	}
	var st unix.Stat_t
	if err := errors.Join(os.Chmod(c.Dir, 0o700), unix.Stat(c.Dir, &st)); err != nil { // chmod sets the time
		return err
	}

	c.began = time.Unix(st.Ctim.Unix())
	c.previous = c.equal
	c.equal = map[string]filePair{}
	return nil
}

// Clone copies the data directory of a stopped server. Use Open on the copy.
func (s *Server) Clone(ctx context.Context, to *Copy) error {
	if s.Running() {
		return fmt.Errorf("copy data directory %q: its server is running", s.opts.Dir)
	}
	return (&treeCopy{from: s.opts.Dir, to: to, owner: s.account}).run(ctx, ".")
}

// CloneFiles copies the data directory of a running server, except for its WAL. The copy can be started if CloneFiles is
// called between pg_backup_start and pg_backup_stop, and CloneWAL afterward.
func (s *Server) CloneFiles(ctx context.Context, to *Copy) error {
	return (&treeCopy{from: s.opts.Dir, to: to, owner: s.account, online: true}).run(ctx, ".")
}

// CloneWAL adds the WAL and the backup label from pg_backup_stop to a copy.
func (s *Server) CloneWAL(ctx context.Context, to *Copy, label string) error {
	if err := s.account.writeFile(filepath.Join(to.Dir, "backup_label"), []byte(label)); err != nil {
		return err
	}
	return (&treeCopy{from: s.opts.Dir, to: to, owner: s.account}).run(ctx, "pg_wal")
}

// copyTree copies a directory, and leaves the copy to the agent's own OS user.
func copyTree(ctx context.Context, from, to string) error {
	return (&treeCopy{from: from, to: &Copy{Dir: to}, owner: &account{}}).run(ctx, ".")
}

// copiers is the number of files copied concurrently.
const copiers = 2

// treeCopy is one pass over a directory tree. It ignores files that vanish.
type treeCopy struct {
	from   string
	to     *Copy
	owner  *account
	online bool // leaves pg_wal as it is, and omits the files that recovery would discard
	// isBackup omits what a copy of another server must not have or does not need.
	isBackup bool
	files    errgroup.Group
}

func (t *treeCopy) run(ctx context.Context, dir string) error {
	t.files.SetLimit(copiers)
	_, err := os.Stat(t.from)
	if err == nil {
		err = t.copyDir(ctx, dir)
	}
	if err = errors.Join(err, t.files.Wait()); err != nil {
		_ = os.RemoveAll(t.to.Dir)
		return fmt.Errorf("copy data directory %q: %w", t.from, err)
	}
	return nil
}

func (t *treeCopy) copyDir(ctx context.Context, dir string) error {
	target := filepath.Join(t.to.Dir, dir)
	if err := errors.Join(os.MkdirAll(target, 0o700), t.owner.chownFile(target)); err != nil {
		return err
	}
	if t.online && dir == "pg_wal" {
		return nil
	}

	wanted, err := t.list(dir)
	if err != nil {
		return err
	}
	existing, err := removeOthers(target, wanted)
	if err != nil {
		return err
	}

	for _, entry := range wanted {
		path := filepath.Join(dir, entry.Name())
		if entry.IsDir() {
			err = t.copyDir(ctx, path)
		} else {
			t.files.Go(func() error { return t.copyFile(ctx, path, existing[entry.Name()]) })
			err = ctx.Err()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// list returns the entries of an original directory that the copy must have, sorted by name.
func (t *treeCopy) list(dir string) ([]fs.DirEntry, error) {
	if t.online && dir == "pg_replslot" { // half of a slot that another copy is dropping would prevent the start
		return nil, nil
	}

	if t.isBackup && slices.Contains([]string{"pg_replslot", "log", "pg_log", "lost+found"}, dir) {
		return nil, nil
	}

	entries, err := os.ReadDir(filepath.Join(t.from, dir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	unlogged := map[string]bool{}
	for _, entry := range entries {
		if node, isInitFork := strings.CutSuffix(entry.Name(), "_init"); isInitFork {
			unlogged[node] = true
		}
	}
	return slices.DeleteFunc(entries, func(entry fs.DirEntry) bool {
		name := entry.Name()
		fork, _, _ := strings.Cut(name, ".")
		node := strings.TrimSuffix(strings.TrimSuffix(fork, "_fsm"), "_vm")
		isDiscarded := unlogged[node] || name == "postmaster.opts"
		isSpecial := !entry.IsDir() && !entry.Type().IsRegular()
		isOmitted := t.to.Omitted[filepath.Join(dir, node)]
		return isSpecial || isOmitted || name == "postmaster.pid" || t.online && isDiscarded
	}), nil
}

// removeOthers removes the entries of a directory that lack a wanted name and type, and returns the remaining names.
func removeOthers(dir string, wanted []fs.DirEntry) (remaining map[string]bool, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}

	remaining = map[string]bool{}
	for _, entry := range entries {
		i, found := slices.BinarySearchFunc(wanted, entry.Name(), func(e fs.DirEntry, name string) int {
			return strings.Compare(e.Name(), name)
		})
		if found && wanted[i].Type() == entry.Type() {
			remaining[entry.Name()] = true
		} else if err := os.RemoveAll(filepath.Join(dir, entry.Name())); err != nil {
			return nil, err
		}
	}
	return remaining, nil
}

func (t *treeCopy) copyFile(ctx context.Context, path string, exists bool) (err error) {
	from, to := filepath.Join(t.from, path), filepath.Join(t.to.Dir, path)
	var original, copied unix.Stat_t
	if err := unix.Lstat(from, &original); errors.Is(err, fs.ErrNotExist) {
		return os.RemoveAll(to)
	} else if err != nil {
		return &fs.PathError{Op: "stat", Path: from, Err: err}
	}

	// Writing to a file with several links would change another file too.
	isReusable := exists && unix.Lstat(to, &copied) == nil && copied.Nlink == 1 && copied.Mode&0o7777 == 0o600
	switch pair := (filePair{versionOf(&original), versionOf(&copied)}); {
	case isReusable && t.to.previous[path] == pair:
		t.to.remember(path, pair)
		return nil
	case isReusable:
		err = patchFile(ctx, from, to, original.Size)
	case exists:
		err = errors.Join(os.Remove(to), copyFile(from, to))
	default:
		err = copyFile(from, to)
	}
	if err != nil {
		return err
	}

	if err := t.finishFile(path, &original); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// finishFile sets the owner of a copied file, and remembers it if its original has not changed since Begin.
func (t *treeCopy) finishFile(path string, original *unix.Stat_t) error {
	to := filepath.Join(t.to.Dir, path)
	if err := t.owner.chownFile(to); err != nil {
		return err
	}
	if !time.Unix(original.Ctim.Unix()).Before(t.to.began) {
		return nil
	}

	// With the original's earlier time, even a write in the current clock tick changes the copy's version.
	var copied unix.Stat_t
	if err := errors.Join(os.Chtimes(to, time.Time{}, time.Unix(original.Mtim.Unix())), unix.Lstat(to, &copied)); err != nil {
		return err
	}
	t.to.remember(path, filePair{versionOf(original), versionOf(&copied)})
	return nil
}

func (c *Copy) remember(path string, pair filePair) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.equal[path] = pair
}
