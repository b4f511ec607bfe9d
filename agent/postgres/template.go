package postgres

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

func (s *Server) copyTemplate(ctx context.Context) error {
	if err := os.MkdirAll(filepath.Dir(s.opts.Dir), 0o755); err != nil {
		return err
	}
	template, err := s.template(ctx)
	if err != nil {
		return err
	}
	if err := copyTree(ctx, template, s.opts.Dir); err != nil {
		return fmt.Errorf("copy template: %w", err)
	}
	if err := os.Chmod(s.opts.Dir, 0o700); err != nil {
		return err
	}
	return s.account.chown(s.opts.Dir)
}

// template returns the path of a cached, initialized data directory of this version, and creates it if necessary. It
// enters the cache by an atomic rename; a process that loses the race removes its copy.
func (s *Server) template(ctx context.Context) (string, error) {
	root, err := cacheDir()
	if err != nil {
		return "", err
	}
	key := s.full + "\x00" + s.opts.BinDir
	if s.opts.Family != "" {
		key += "\x00" + s.opts.Family
	}

	sum := sha256.Sum256([]byte(key))
	final := filepath.Join(root, fmt.Sprintf("initdb-%d-%x", s.major, sum[:6]))
	if _, err := os.Stat(filepath.Join(final, "PG_VERSION")); err == nil {
		return final, nil
	}
	fresh := shortDir() // the account cannot write to the cache
	if err := s.makePrivateDir(fresh); err != nil {
		return "", err
	}
	defer os.RemoveAll(fresh)

	made := filepath.Join(fresh, "data")
	if err := s.initdb(ctx, made); err != nil {
		return "", err
	}
	staged, err := os.MkdirTemp(root, "stage")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(staged)

	if err := copyTree(ctx, made, filepath.Join(staged, "data")); err != nil {
		return "", fmt.Errorf("cache template: %w", err)
	}
	if err := sparsifyWAL(filepath.Join(staged, "data", "pg_wal")); err != nil {
		return "", fmt.Errorf("cache template: %w", err)
	}
	err = os.Rename(filepath.Join(staged, "data"), final)
	if _, there := os.Stat(filepath.Join(final, "PG_VERSION")); there == nil {
		return final, nil
	}
	return "", fmt.Errorf("cache template: %w", err)
}

// sparsifyWAL replaces the trailing zeros of the WAL, which are most of a new data directory, with holes that copies skip.
func sparsifyWAL(dir string) error {
	segments, err := filepath.Glob(filepath.Join(dir, strings.Repeat("[0-9A-F]", 24)))
	for _, path := range segments {
		b, err := os.ReadFile(path)
		if err == nil {
			err = os.Truncate(path, int64(len(bytes.TrimRight(b, "\x00"))))
		}
		if err == nil {
			err = os.Truncate(path, int64(len(b)))
		}
		if err != nil {
			return err
		}
	}
	return err
}

func (s *Server) initdb(ctx context.Context, dir string, more ...string) error {
	args := []string{"-D", dir, "-U", Superuser, "-A", "trust", "-E", "UTF8", "--locale=C.UTF-8", "--no-sync",
		"--no-instructions"}
	cmd := command(ctx, s.opts.BinDir, s.account, "initdb", append(args, more...))
	if len(more) > 0 { // the cached template must not depend on one agent's locales
		cmd.Env = append(cmd.Env, s.opts.Locales.environ()...)
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("initdb: %w: %s", err, lastLines(string(out), 10))
	}
	return nil
}

// cacheDir returns a directory in the user's cache directory, or else in the temporary directory.
func cacheDir() (string, error) {
	var candidates []string
	if dir, err := os.UserCacheDir(); err == nil {
		candidates = append(candidates, filepath.Join(dir, "foreshadow"))
	}
	candidates = append(candidates, filepath.Join(os.TempDir(), fmt.Sprintf("foreshadow-cache-%d", os.Geteuid())))
	var last error
	for _, dir := range candidates {
		if last = os.MkdirAll(dir, 0o700); last != nil {
			continue
		}
		st, err := os.Stat(dir)
		if err != nil || int(st.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() {
			last = fmt.Errorf("cache directory %q belongs to another user", dir)
			continue
		}
		probe, err := os.MkdirTemp(dir, "probe")
		last = err
		if err == nil {
			os.Remove(probe)
			return dir, nil
		}
	}
	return "", last
}

// LongestSocketDir leaves room for the socket's file name within the system's limit on paths.
const LongestSocketDir = 80

// socketDir places the socket next to the data directory, so that both are removed together even after a crash of the
// agent. If that path is too long, it uses a temporary directory.
func socketDir(data string) string {
	if beside := data + ".socket"; len(beside) <= LongestSocketDir {
		return beside
	}
	return shortDir()
}

// shortDir returns a new directory name that is short enough for a socket's path.
func shortDir() string {
	base := os.TempDir()
	if len(base) > 60 {
		base = "/tmp"
	}
	return filepath.Join(base, "fspg-"+rand.Text()[:12])
}

// makePrivateDir creates a directory that only the account can enter, or checks who owns an existing one.
func (s *Server) makePrivateDir(dir string) error {
	err := os.MkdirAll(filepath.Dir(dir), 0o755)
	if err == nil {
		err = os.Mkdir(dir, 0o700)
	}
	if os.IsExist(err) {
		st, err := os.Lstat(dir)
		if err != nil {
			return err
		}
		uid := int(st.Sys().(*syscall.Stat_t).Uid)
		if !st.IsDir() || (uid != s.account.uid && uid != os.Geteuid()) {
			return fmt.Errorf("directory %q belongs to another user", dir)
		}
	} else if err != nil {
		return err
	}

	if err := s.account.checkAccess(filepath.Dir(dir)); err != nil {
		return err
	}
	if s.account.otherUser {
		return os.Lchown(dir, s.account.uid, s.account.gid)
	}
	return nil
}

// lastLines returns the end of a log as one line.
func lastLines(log string, lines int) string {
	all := strings.Split(strings.TrimSpace(log), "\n")
	return strings.Join(all[max(len(all)-lines, 0):], " | ")
}
