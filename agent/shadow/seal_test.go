package shadow

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/shadow/archive"
	"foreshadow/agent/shadow/change"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/forecast"
	"foreshadow/sql/history"
	"foreshadow/sql/types"
)

// The variables that turn the test binary into a process that seals until it is killed at a step.
const (
	killDir  = "FORESHADOW_KILL_DIR"
	killStep = "FORESHADOW_KILL_STEP"
)

func TestMain(m *testing.M) {
	if dir := os.Getenv(killDir); dir != "" {
		if err := sealer(dir, os.Getenv(killStep)); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	os.Exit(m.Run())
}

var numbers = change.Relation{OID: 7, Schema: "public", Name: "numbers", Identity: change.IdentityDefault,
	Columns: []change.Column{
		{Name: "id", TypeOID: types.Int8, TypMod: -1, Key: true, AttNum: 1}, {Name: "v", TypeOID: types.Int8, TypMod: -1,
			AttNum: 2}}}

// numberedTx is the transaction at a position, a multiple of ten: it inserts a row and updates the one before.
func numberedTx(at history.LSN) change.Tx {
	n := strconv.Itoa(int(at))
	return change.Tx{XID: uint32(at), CommitLSN: at, EndLSN: at + 1, CommitTime: stamp(at), Last: true,
		Changes: []change.Change{
			{Op: change.Insert, Relation: &numbers, After: row(n, n)},
			{Op: change.Update, Relation: &numbers, After: row(strconv.Itoa(max(int(at)-10, 10)), "-"+n), Seq: 1}}}
}

// sealer appends transactions from where the shadow stands, seals after each few, and says what may be confirmed. At
// its n-th step of a name it hangs, to be killed.
func sealer(dir, step string) error {
	if step, erases := strings.CutPrefix(step, "erase "); erases {
		return eraseUntilKilled(dir, step)
	}
	name, count, _ := strings.Cut(step, ":")
	o := Options{Dir: dir, MemoryLimit: "500MB", Threads: 1, Seal: time.Hour}
	if strings.HasPrefix(name, "checkpoint") {
		o.Checkpoint = 4 << 10
	}
	if strings.HasPrefix(name, "compact") {
		o.Direct = -1
	}

	left, _ := strconv.Atoi(count)
	onStep := func(s string) {
		if s != name {
			return
		}
		if left--; left < 0 {
			fmt.Println("hang")
			select {}
		}
	}

	copied, err := killedStorage(onStep)
	if err != nil {
		return err
	}
	if copied != nil {
		o.Offsite, o.Local = copied, 50*time.Second
	}

	d, err := Open(context.Background(), o)
	if err != nil {
		return err
	}
	d.archive.OnStep = onStep
	if strings.HasPrefix(name, "compact") {
		d.stop() // the steps are those of compactAlong only
		d.workers.Wait()
	}

	ctx := context.Background()
	if len(d.tables.all) == 0 {
		l, err := d.Load(ctx, &numbers, 1, stamp(1), nil)
		if err != nil {
			return err
		}
		if err := l.Commit(); err != nil {
			return err
		}
	}

	for at := d.journal.pos.Commit + 10; ; at += 10 {
		if err := d.AppendSamples(ctx, []forecast.Sample{{Series: forecast.Series{ID: "s", Step: time.Second},
			At: stamp(at), Value: float64(at)}}); err != nil {
			return err
		}
		if err := d.Append(ctx, []change.Tx{numberedTx(at)}); err != nil {
			return err
		}

		if strings.HasPrefix(name, "compact") {
			if err := compactAlong(ctx, d, onStep); err != nil {
				return err
			}
		}
		if at/10%3 != 0 {
			continue
		}
		if err := d.Seal(); err != nil {
			return err
		}

		d.archive.CheckpointIfDue(ctx)
		end, _ := d.Sealed()
		if copied != nil {
			if err := copied.Update(ctx, d.archive); err != nil {
				return err
			}
			end = copied.Status().Sealed
			if err := d.Offload(ctx, stamp(at)); err != nil {
				return err
			}
		}
		fmt.Println(uint64(end))
	}
}

func TestFailedCheckpointLeavesNoFiles(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()
	d.stop() // nothing is written by itself
	d.workers.Wait()
	load(t, d, &numbers, 1)
	if err := errors.Join(d.Append(t.Context(), []change.Tx{numberedTx(10)}), d.Seal()); err != nil {
		t.Fatal(err)
	}

	files := func() (names []string) {
		entries, err := os.ReadDir(d.archive.Dir)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range entries {
			names = append(names, e.Name())
		}
		return names
	}

	before, written := files(), 0
	d.archive.OnStep = func(step string) {
		if step != "written" {
			return
		}
		if written++; written > 1 {
			return
		}
		for _, name := range files() { // the one that is being written tells how the last one will be called
			first, place, _ := strings.Cut(name, "-")
			if strings.HasSuffix(name, ".new") {
				if err := os.Mkdir(filepath.Join(d.archive.Dir, "h7_1-"+place), 0o700); err != nil {
					t.Errorf("beside %s: %v", first, err)
				}
			}
		}
	}

	if err := d.Checkpoint(t.Context()); err == nil || written < 3 {
		t.Fatalf("Checkpoint() after %d files = %v, want an error after at least 3", written, err)
	}
	if after := files(); !slices.Equal(after, before) {
		t.Errorf("files after the failure = %q, want %q", after, before)
	}
	if err := d.Checkpoint(t.Context()); err != nil {
		t.Fatal(err)
	}
	written = 1
	if err := d.Checkpoint(t.Context()); err != nil || written > 1 {
		t.Errorf("files that the manifest names were written again: %d, %v", written-1, err)
	}
}

func TestSealedPositionFollowsPromotedPrimary(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	load(t, d, &numbers, 1)
	if err := errors.Join(d.Checkpoint(t.Context()), d.Append(t.Context(), []change.Tx{numberedTx(10)}), d.Advance(t.Context(), 90),
		d.Seal()); err != nil {
		t.Fatal(err)
	}
	if err := d.Promoted(t.Context(), Identity{Timeline: 2}, 20); err != nil {
		t.Fatal(err)
	}
	if end, _ := d.Sealed(); end != 20 {
		t.Errorf("%s counts as sealed after a promotion at 20, want 0/14", end)
	}
	if err := errors.Join(d.Append(t.Context(), []change.Tx{numberedTx(30)}), d.Seal()); err != nil {
		t.Fatal(err)
	}
	if end, _ := d.Sealed(); end != 31 {
		t.Errorf("%s counts as sealed after a commit that ends at 31", end)
	}
}

// The DuckDB file is sometimes lost as well.
func TestKillWhileSealingLosesNothingSealed(t *testing.T) {
	t.Parallel()
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	r := rand.New(rand.NewPCG(seed, 1))
	dir := t.TempDir()
	confirmed := uint64(0)
	steps := []string{"written:1", "exported:0", "sealed:1", "merged:0", "checkpoint:0", "checkpointed:0"}
	order := r.Perm(len(steps))
	if !testing.Short() {
		order = append(order, r.Perm(len(steps))...)
	}
	for _, i := range order {
		confirmed = max(confirmed, killed(t, dir, steps[i]))
		if r.IntN(2) == 0 {
			for _, name := range []string{fileName, fileName + ".wal"} {
				if err := os.Remove(filepath.Join(dir, name)); err != nil && !errors.Is(err, os.ErrNotExist) {
					t.Fatal(err)
				}
			}
		}

		d := start(t, dir)
		if end := uint64(d.journal.stored.End); end < confirmed {
			t.Fatalf("after %s: position = %d, want at least %d", steps[i], end, confirmed)
		}
		if len(d.tables.all) == 0 { // nothing had been sealed when the file was lost
			if err := d.Close(); err != nil || confirmed > 0 {
				t.Fatalf("after %s: nothing is left of what was confirmed up to %d (%v)", steps[i], confirmed, err)
			}
			continue
		}

		last := int64(d.journal.stored.Commit) / 10
		want := fmt.Sprintf("%d|%d|%d|%d", last, last*2, last*2, last)
		if got := ask(t, d, "SELECT (SELECT count(*) FROM b7_1), (SELECT count(*) FROM log), (SELECT count(DISTINCT "+
			"(lsn, seq)) FROM log), (SELECT count(DISTINCT ts) FROM points WHERE epoch_us(ts) <= "+
			fmt.Sprint(stamp(d.journal.stored.Commit).UnixMicro())+")"); got != want {
			t.Fatalf("after %s: rows, changes, different changes and points are %s, want %s", steps[i], got, want)
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// killed runs a process until it hangs at a step, kills it and gives the last position that it said to be sealed.
func killed(t *testing.T, dir, step string, env ...string) (confirmed uint64) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0])
	cmd.Env = append(append(os.Environ(), killDir+"="+dir, killStep+"="+step), env...)
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}

	hung := false
	for lines := bufio.NewScanner(out); !hung && lines.Scan(); {
		if hung = lines.Text() == "hang"; !hung {
			confirmed, _ = strconv.ParseUint(lines.Text(), 10, 64)
		}
	}

	_ = cmd.Process.Kill()
	_ = cmd.Wait()
	if !hung {
		t.Fatalf("the process ended before it came to %s", step)
	}
	return confirmed
}

// filled is a closed shadow with some sealed segments.
func filled(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	d := start(t, dir)
	load(t, d, &numbers, 1)
	for at := history.LSN(10); at <= 50; at += 10 {
		if err := d.Append(t.Context(), []change.Tx{numberedTx(at)}); err != nil {
			t.Fatal(err)
		}
		if err := d.Seal(); err != nil {
			t.Fatal(err)
		}
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestRebuildRefusesDamagedOrMissingSegment(t *testing.T) {
	t.Parallel()
	dir := filled(t)
	segments := filepath.Join(dir, "segments")
	m, err := archive.Read(segments)
	if err != nil {
		t.Fatal(err)
	}

	for _, f := range append(m.Files(), archive.File{Name: archive.ManifestName}) {
		name := filepath.Join(segments, f.Name)
		good, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}

		for what, damage := range map[string]func() error{
			"changed": func() error {
				b := append([]byte(nil), good...)
				b[len(b)/2] ^= 1
				return os.WriteFile(name, b, 0o600)
			},
			"shorter": func() error { return os.WriteFile(name, good[:len(good)-1], 0o600) },
			"missing": func() error { return os.Remove(name) },
		} {
			if err := damage(); err != nil {
				t.Fatal(err)
			}
			_, err := Rebuild(t.Context(), Options{Dir: dir}, nil)
			if err == nil || !strings.Contains(err.Error(), name) && !strings.Contains(err.Error(), segments) {
				t.Errorf("%s %s: %v; want an error that names the file", f.Name, what, err)
			}
			if err := os.WriteFile(name, good, 0o600); err != nil {
				t.Fatal(err)
			}
			if left, _ := filepath.Glob(filepath.Join(dir, "*damaged*")); len(left) > 0 {
				t.Errorf("%s %s: left %v; want none", f.Name, what, left)
			}
			if left, _ := filepath.Glob(filepath.Join(dir, "rebuild*")); len(left) > 0 {
				t.Errorf("%s %s: left %v; want none", f.Name, what, left)
			}
		}
	}

	d := start(t, dir)
	defer d.Close()
	if got := ask(t, d, "SELECT count(*) FROM b7_1"); got != "5" {
		t.Errorf("%s rows, want 5", got)
	}
}

func TestKillWhileCreatingFileDoesNotPreventStart(t *testing.T) {
	t.Parallel()
	for _, written := range []int{0, 4096, 8192} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, fileName), make([]byte, written), 0o600); err != nil {
			t.Fatal(err)
		}
		d, err := Open(t.Context(), Options{Dir: dir})
		if err != nil {
			t.Errorf("after %d bytes: %v", written, err)
			continue
		}
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	}
}

func TestDamagedFileIsRebuiltAndKept(t *testing.T) {
	t.Parallel()
	for what, damage := range map[string]func(name string) error{
		"cut off": func(name string) error { return os.Truncate(name, 5000) },
		"empty":   func(name string) error { return os.Truncate(name, 0) },
		"overwritten": func(name string) error {
			return os.WriteFile(name, []byte(strings.Repeat("x", 100_000)), 0o600)
		},
		"missing": os.Remove,
		"another": func(name string) error {
			d, err := Open(t.Context(), Options{Dir: filepath.Join(filepath.Dir(name), "other")})
			if err != nil {
				return err
			}
			if err := execLocked(d, "DELETE FROM meta"); err != nil {
				return err
			}
			return errors.Join(d.Close(), os.Rename(filepath.Join(filepath.Dir(name), "other", fileName), name))
		},
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			dir := filled(t)
			if err := damage(filepath.Join(dir, fileName)); err != nil {
				t.Fatal(err)
			}
			d := start(t, dir)
			defer d.Close()

			if got := ask(t, d, "SELECT count(*), count(DISTINCT id) FROM (SELECT c0 AS id FROM b7_1)"); got != "5|5" {
				t.Errorf("%s rows, want 5|5", got)
			}
			if pos, _, _ := d.Position(t.Context()); pos != 50 {
				t.Errorf("position %s, want 0/32", pos)
			}
			if kept, _ := filepath.Glob(filepath.Join(dir,
				fileName+".damaged-*")); (len(kept) == 1) != (what != "missing") {
				t.Errorf("damaged files = %v, want one unless the file was missing", kept)
			}
			put(t, d, 60, change.Change{Op: change.Insert, Relation: &numbers, After: row("60", "60")})
		})
	}
}

func TestCanceledRebuildIsRepeatedAtNextStart(t *testing.T) {
	t.Parallel()
	dir := filled(t)
	if err := os.Remove(filepath.Join(dir, fileName)); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	stop := func(_ []string, a slog.Attr) slog.Attr {
		if a.String() == "step=verify" {
			cancel()
		}
		return a
	}

	log := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{ReplaceAttr: stop}))
	if _, err := Open(ctx, Options{Dir: dir, Log: log}); !errors.Is(err, context.Canceled) {
		t.Fatalf("Open() = %v, want %v", err, context.Canceled)
	}
	d := start(t, dir)
	defer d.Close()
	if got := ask(t, d, "SELECT count(*) FROM b7_1"); got != "5" {
		t.Errorf("%s rows, want 5", got)
	}
}

func TestDirectoryNameIsNotReadAsHivePartition(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "oid=9")
	if err := os.Rename(filled(t), dir); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(dir, fileName)); err != nil {
		t.Fatal(err)
	}
	d := start(t, dir)
	defer d.Close()
	if got := ask(t, d, "SELECT sum(c0) FROM b7_1"); got != "150" {
		t.Errorf("the sum is %s, want 150", got)
	}
}

func TestSegmentsOfAnotherShadowAreRefused(t *testing.T) {
	t.Parallel()
	dir, other := filled(t), filled(t)
	name := filepath.Join(dir, fileName)
	if err := os.Rename(filepath.Join(other, fileName), name); err != nil {
		t.Fatal(err)
	}
	d, err := Open(t.Context(), Options{Dir: dir})
	if err == nil {
		_ = d.Close()
	}
	if !errors.Is(err, errForeign) || !strings.Contains(err.Error(), dir) {
		t.Errorf("Open() = %v, want errForeign with the directory", err)
	}
	if kept, _ := filepath.Glob(name + ".damaged-*"); len(kept) > 0 {
		t.Errorf("kept %v, want none", kept)
	}
}

//suite:core
func TestShadowWithoutSegmentsBeginsWithCheckpoint(t *testing.T) {
	t.Parallel()
	dir := filled(t)
	if err := os.RemoveAll(filepath.Join(dir, "segments")); err != nil {
		t.Fatal(err)
	}
	d, err := Open(t.Context(), Options{Dir: dir, Seal: 50 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}

	pacetest.Eventually(t, "a checkpoint seals everything", func() bool {
		sealed, _ := d.Sealed()
		return sealed == 51
	})

	if err := errors.Join(d.Close(), os.Remove(filepath.Join(dir, fileName))); err != nil {
		t.Fatal(err)
	}
	d = start(t, dir)
	defer d.Close()
	if got := ask(t, d, "SELECT count(*) FROM b7_1"); got != "5" {
		t.Errorf("%s rows, want 5", got)
	}
}
