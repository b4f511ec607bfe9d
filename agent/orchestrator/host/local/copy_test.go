package local_test

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/hosttest"
	"foreshadow/agent/orchestrator/host/inside"
)

var (
	copySeed   = flag.Uint64("copy-seed", 1, "seed of TestReusedCopyEqualsFreshCopy")
	copyRounds = flag.Int("copy-rounds", 4, "number of random tests in TestReusedCopyEqualsFreshCopy")
)

// secret is in the names and values that a tester writes.
const secret = "of_the_tester"

var testerStatements = []string{
	"UPDATE public.orders SET note = 'of_the_tester' WHERE id % 97 = 0",
	"BEGIN; UPDATE public.orders SET note = 'of_the_tester' WHERE id < 50; ROLLBACK",
	"SELECT count(*) FROM public.orders", // sets hint bits
	"DELETE FROM public.orders WHERE id > 2000",
	"VACUUM public.orders",
	"VACUUM FULL pg_class",
	"ALTER TABLE public.orders ADD of_the_tester float8 DEFAULT random()",
	"INSERT INTO public.carts VALUES ('of_the_tester')",
	"ALTER TABLE public.carts SET LOGGED",
	"DROP TABLE public.archive",
	"CREATE ROLE of_the_tester",
	"ALTER SYSTEM SET application_name = 'of_the_tester'",
	"BEGIN; CREATE TABLE public.of_the_tester (); PREPARE TRANSACTION 'of_the_tester'",
	"SELECT pg_create_physical_replication_slot('of_the_tester', true)",
	"COPY (SELECT 1) TO PROGRAM 'mkdir of_the_tester; ln -s /missing link; echo of_the_tester >>pg_ident.conf'",
	"COPY (SELECT 1) TO PROGRAM '(while echo of_the_tester >>PG_VERSION.old; do sleep 0.01; done) >/dev/null 2>&1 & cat'",
	"SELECT pg_switch_wal()",
	"CHECKPOINT",
}

// backupFiles differ between any two copies of a running server.
var backupFiles = regexp.MustCompile(`^(pg_wal/|pg_replslot/copy_|pg_stat_tmp/|global/pg_control$|backup_label$|server.log$)`)

func TestReusedCopyEqualsFreshCopy(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	random := rand.New(rand.NewPCG(*copySeed, 0))
	original := hosttest.New(t, "postgres", host.Spec{Settings: map[string]string{"shared_buffers": "1MB", "fsync": "off",
		"autovacuum": "off", "bgwriter_lru_maxpages": "0", "max_prepared_transactions": "1"}})
	original.Run("postgres", `CREATE TABLE public.orders AS SELECT generate_series(1, 20000) AS id, 'new' AS note;
		CREATE TABLE public.archive AS TABLE public.orders; CREATE UNLOGGED TABLE public.carts AS SELECT 'item';
		CREATE TABLE public.rounds AS SELECT 0 AS n`)

	tested, spare, fresh := original.Sibling("tested"), original.Sibling("spare"), original.Sibling("fresh")
	t.Cleanup(func() { must(t, tested.Remove(context.Background())) })
	must(t, tested.CopyFrom(ctx, original.ID))
	if err := spare.PrepareCopy(ctx, original.ID); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("preparing a server without files gives %v, want %v", err, fs.ErrNotExist)
	}

	for round := range *copyRounds {
		must(t, tested.Start(ctx))
		const check = `DO $$ BEGIN ASSERT (SELECT n FROM public.rounds) = %d;
			ASSERT (SELECT count(*) FROM public.archive) = 20000; END $$`
		must(t, tested.Exec(ctx, inside.Owner, "postgres", fmt.Sprintf(check, round)))
		runRandomTest(t, tested, random, round)

		must(t, spare.TakeFiles(ctx, tested.ID))
		if random.IntN(3) > 0 { // the result must not depend on it
			must(t, spare.PrepareCopy(ctx, original.ID))
		}

		original.Run("postgres", "UPDATE public.rounds SET n = n + 1; UPDATE public.orders SET note = 'old' WHERE id = 1")
		isOnline := round%3 != 2
		if !isOnline {
			must(t, original.Stop(ctx))
		}
		must(t, tested.TakeFiles(ctx, spare.ID))
		must(t, tested.CopyFrom(ctx, original.ID))
		must(t, fresh.CopyFrom(ctx, original.ID))

		want := describeFiles(t, filepath.Join(original.Dir, fresh.ID), isOnline)
		if diff := cmp.Diff(want, describeFiles(t, filepath.Join(original.Dir, tested.ID), isOnline)); diff != "" {
			t.Fatalf("files after round %d (-fresh +reused):\n%s", round, diff)
		}
		must(t, fresh.Remove(ctx))
		must(t, original.Start(ctx))
	}
}

// runRandomTest changes a server, and leaves it running, crashed or stopped.
func runRandomTest(t *testing.T, s *host.Server, random *rand.Rand, round int) {
	ctx := t.Context()
	for _, i := range random.Perm(len(testerStatements))[:len(testerStatements)*2/3] {
		must(t, s.Exec(ctx, inside.Owner, "postgres", testerStatements[i]))
	}

	switch _, postmaster := s.Socket(); round % 4 {
	case 1:
		must(t, s.Kill(ctx))
	case 2:
		must(t, s.Stop(ctx))
	case 3:
		must(t, syscall.Kill(postmaster, syscall.SIGKILL)) // its children outlive it
	}
}

// describeFiles returns the mode, owner and checksum of each file. It reports those that contain the secret.
func describeFiles(t *testing.T, dir string, isOnline bool) map[string]string {
	files := map[string]string{}
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, d fs.DirEntry, err error) error {
		must(t, err)
		var st syscall.Stat_t
		must(t, syscall.Lstat(filepath.Join(dir, path), &st))
		var content []byte
		if d.Type().IsRegular() {
			content, err = os.ReadFile(filepath.Join(dir, path))
		}

		if bytes.Contains(content, []byte(secret)) {
			t.Errorf("file %s has data of the previous test", path)
		}
		if !isOnline || !backupFiles.MatchString(path) {
			files[path] = fmt.Sprintf("%o %d %d %x", st.Mode, st.Uid, len(content), crc32.ChecksumIEEE(content))
		}
		return err
	}))
	return files
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
