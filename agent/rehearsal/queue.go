package rehearsal

import (
	"context"
	"slices"
	"sync"

	"foreshadow/sql/sqlerr"
)

// MaxWaitingTests is the length of the queue of release tests.
const MaxWaitingTests = 100

// queue limits the number of release tests that run at once, because they would distort each other's timings. Logins
// take turns, so that one login with many tests does not keep the others waiting.
type queue struct {
	limit int

	mu      sync.Mutex
	changed chan struct{} // closed and replaced when a test enters, starts or leaves
	places  []*Place      // the running tests, then the waiting ones in their order
	copying bool          // a test is making its copy, or waits for room for it
}

// Place is the place of a test in the queue. The test must leave it.
type Place struct {
	queue   *queue
	login   string
	round   int // each login has at most one test in a round
	hasCopy bool
}

func newQueue(limit int) *queue { return &queue{limit: limit, changed: make(chan struct{})} }

// AwaitTurn waits until a login's release test may run. While it waits, it calls waiting with each new position, which
// is 1 for the next test.
func (r *Runner) AwaitTurn(ctx context.Context, login string, waiting func(position int)) (*Place, error) {
	p, err := r.queue.enter(login)
	if err != nil {
		return nil, err
	}

	for position := 0; ; waiting(position) {
		reported := position
		hasMoved := func() bool {
			position = slices.Index(r.queue.places, p) + 1 - r.queue.limit
			return position != reported || position <= 0
		}
		if err := r.queue.await(ctx, hasMoved); err != nil {
			p.Leave()
			return nil, err
		}
		if position <= 0 {
			return p, nil
		}
	}
}

func (q *queue) enter(login string) (*Place, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.places)-q.limit >= MaxWaitingTests {
		return nil, sqlerr.New(sqlerr.ConfigurationLimit, "too many release tests are waiting (%d)", MaxWaitingTests).
			WithHint("Try again later. If the host has idle cores, increase instances.concurrent-tests.")
	}

	// The test joins the current round, or the one after its login's last test.
	p := &Place{queue: q, login: login}
	running := min(q.limit, len(q.places))
	for i, other := range q.places {
		if other.login == login {
			p.round = max(p.round, other.round+1)
		} else if i < running {
			p.round = max(p.round, other.round)
		}
	}

	at := running
	for at < len(q.places) && q.places[at].round <= p.round {
		at++
	}
	q.places = slices.Insert(q.places, at, p)
	q.notify()
	return p, nil
}

// notify wakes the waiting tests. The caller holds q.mu.
func (q *queue) notify() {
	close(q.changed)
	q.changed = make(chan struct{})
}

// Leave frees the place. The test must have removed its copy.
func (p *Place) Leave() {
	q := p.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	q.places = slices.DeleteFunc(q.places, func(other *Place) bool { return other == p })
	q.notify()
}

// MakeCopy calls create while no other test does, so that two tests do not count on the same free space. If the disk has
// no room while other tests have copies, it calls waiting, and tries again when one of them has ended.
func (p *Place) MakeCopy(ctx context.Context, create func() error, waiting func()) (err error) {
	q := p.queue
	claim := func() bool {
		wasFree := !q.copying
		q.copying = true
		return wasFree
	}
	if err := q.await(ctx, claim); err != nil {
		return err
	}
	defer func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.copying = false
		p.hasCopy = err == nil
		q.notify()
	}()

	for {
		q.mu.Lock()
		others := q.countCopies()
		q.mu.Unlock()

		if err := create(); sqlerr.Code(err) != sqlerr.DiskFull || others == 0 {
			return err
		}
		waiting()
		if err := q.await(ctx, func() bool { return q.countCopies() < others }); err != nil {
			return err
		}
	}
}

// countCopies returns the number of tests that have a copy. The caller holds q.mu.
func (q *queue) countCopies() (count int) {
	for _, p := range q.places {
		if p.hasCopy {
			count++
		}
	}
	return count
}

// await waits until a condition holds. It evaluates the condition under q.mu.
func (q *queue) await(ctx context.Context, condition func() bool) error {
	for {
		q.mu.Lock()
		holds := condition()
		changed := q.changed
		q.mu.Unlock()
		if holds {
			return nil
		}

		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
