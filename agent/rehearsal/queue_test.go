package rehearsal

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"foreshadow/sql/sqlerr"
)

func mustRun(t *testing.T, r *Runner, login string) *Place {
	t.Helper()
	place, err := r.AwaitTurn(t.Context(), login, func(position int) { t.Errorf("%s waits at position %d", login, position) })
	if err != nil {
		t.Fatal(err)
	}
	return place
}

func TestLoginsTakeTurnsAndSeeTheirPositions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := &Runner{queue: newQueue(1)}
		running := mustRun(t, r, "ci")

		started := make(chan string, 4)
		places := make(chan *Place, 4)
		var positions []int // of the second test of ci
		for _, test := range []string{"ci 2", "ci 3", "ann 1", "ann 2"} {
			go func() {
				place, _ := r.AwaitTurn(t.Context(), test[:len(test)-2], func(position int) {
					if test == "ci 2" {
						positions = append(positions, position)
					}
				})
				started <- test
				places <- place
			}()
			synctest.Wait()
		}

		var order []string
		for range 4 {
			running.Leave()
			synctest.Wait()
			if len(started) != 1 {
				t.Fatalf("after %v, %d tests started, want 1", order, len(started))
			}
			order = append(order, <-started)
			running = <-places
		}
		if want := []string{"ann 1", "ci 2", "ann 2", "ci 3"}; !slices.Equal(order, want) {
			t.Errorf("order = %q, want %q", order, want)
		}
		if want := []int{1, 2, 1}; !slices.Equal(positions, want) {
			t.Errorf("positions = %v, want %v", positions, want)
		}
	})
}

func TestFullQueueRefusesAndCanceledTestsLeaveIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := &Runner{queue: newQueue(1)}
		first := mustRun(t, r, "ci")
		waiting, cancel := context.WithCancel(t.Context())
		for range MaxWaitingTests {
			go func() {
				if _, err := r.AwaitTurn(waiting, "ci", func(int) {}); !errors.Is(err, context.Canceled) {
					t.Errorf("a canceled test got %v, want its context's error", err)
				}
			}()
		}
		synctest.Wait()
		if _, err := r.AwaitTurn(t.Context(), "ann", func(int) {}); sqlerr.Code(err) != sqlerr.ConfigurationLimit {
			t.Errorf("with a full queue: got %v, want SQLSTATE 53400", err)
		}

		cancel()
		synctest.Wait()
		first.Leave()
		mustRun(t, r, "ann")
	})
}

func TestCopyWaitsForRoomOnlyWhileOtherTestsHaveCopies(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := &Runner{queue: newQueue(2)}
		first := mustRun(t, r, "ci")
		second := mustRun(t, r, "ci")
		if err := first.MakeCopy(t.Context(), func() error { return nil }, nil); err != nil {
			t.Fatal(err)
		}

		attempts, waits := 0, 0
		result := make(chan error, 1)
		go func() {
			result <- second.MakeCopy(t.Context(), func() error {
				attempts++
				return sqlerr.New(sqlerr.DiskFull, "no room")
			}, func() { waits++ })
		}()
		synctest.Wait()
		if attempts != 1 || waits != 1 || len(result) != 0 {
			t.Errorf("beside a copy: %d attempts, %d waits and %d results, want 1, 1 and 0", attempts, waits, len(result))
		}

		first.Leave()
		if err := <-result; sqlerr.Code(err) != sqlerr.DiskFull || attempts != 2 {
			t.Errorf("alone: got %v after %d attempts, want SQLSTATE 53100 after 2", err, attempts)
		}
	})
}
