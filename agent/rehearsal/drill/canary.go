package drill

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/cluster/pace"
)

// canary continuously inserts numbered rows and records which ones the server acknowledged.
type canary struct {
	open     func(context.Context) (*pgx.Conn, error)
	failed   chan outage // receives the first failure after the crash
	back     chan outage // receives the first successful write after the crash
	expected atomic.Bool // the server is about to crash

	mu     sync.Mutex
	acks   []ack
	outage outage
}

type ack struct {
	number int64
	at     time.Time
	took   time.Duration
}

type outage struct {
	acks                     int // rows acknowledged before the crash
	failed, connected, wrote time.Time
}

const (
	canaryTable = "CREATE SCHEMA foreshadow_drill CREATE TABLE canary (number bigint PRIMARY KEY)"
	canaryWrite = "INSERT INTO foreshadow_drill.canary VALUES ($1)"
	canaryRead  = "SELECT ARRAY(SELECT number FROM foreshadow_drill.canary ORDER BY 1)"
	// canaryPause limits the load that the canary causes.
	canaryPause = time.Millisecond
	// reconnectDelay is the delay between connection attempts. It limits the precision of the measurements.
	reconnectDelay = 3 * time.Millisecond
)

func newCanary(open func(context.Context) (*pgx.Conn, error)) *canary {
	return &canary{open: open, failed: make(chan outage, 1), back: make(chan outage, 1)}
}

func (c *canary) run(ctx context.Context) {
	var conn *pgx.Conn
	defer func() {
		if conn != nil {
			_ = conn.Close(context.WithoutCancel(ctx))
		}
	}()

	for number := int64(1); ctx.Err() == nil; number++ {
		for conn == nil {
			var err error
			if conn, err = c.open(ctx); err != nil && !pace.Sleep(ctx, reconnectDelay) {
				return
			}
		}
		connected := time.Now()
		if _, err := conn.Exec(ctx, canaryWrite, number); err != nil {
			_ = conn.Close(context.WithoutCancel(ctx))
			conn = nil
			c.fail()
			continue
		}
		c.acknowledge(number, connected)
		pace.Sleep(ctx, canaryPause)
	}
}

func (c *canary) acknowledge(number int64, began time.Time) {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.acks = append(c.acks, ack{number, now, now.Sub(began)})
	if !c.outage.failed.IsZero() && c.outage.wrote.IsZero() {
		c.outage.connected, c.outage.wrote = began, now
		c.back <- c.outage
	}
}

// expect announces the crash. Earlier failures are not attributed to it.
func (c *canary) expect() { c.expected.Store(true) }

// fail records the first failure after expect.
func (c *canary) fail() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.expected.Load() && c.outage.failed.IsZero() {
		c.outage.acks, c.outage.failed = len(c.acks), time.Now()
		c.failed <- c.outage
	}
}

// p95 returns the p95 write latency in a time range. ok is false if there are too few writes.
func (c *canary) p95(from, to time.Time) (p95 time.Duration, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var took []time.Duration
	for _, a := range slices.Backward(c.acks) {
		if a.at.Before(from) {
			break
		}
		if a.at.Before(to) {
			took = append(took, a.took)
		}
	}
	if len(took) < 20 {
		return 0, false
	}
	slices.Sort(took)
	return took[len(took)*95/100], true
}

// missing finds the rows that were acknowledged before the crash but are absent from the sorted list found. It returns
// their count, their numbers, and the time at which the first was acknowledged.
func (c *canary) missing(found []int64) (n int, numbers string, since time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var gone []int64
	for _, a := range c.acks[:c.outage.acks] {
		if _, ok := slices.BinarySearch(found, a.number); !ok {
			if gone == nil {
				since = a.at
			}
			gone = append(gone, a.number)
		}
	}
	return len(gone), ranges(gone), since
}

// ranges formats ascending numbers like "3-7, 9", truncated after 20 ranges.
func ranges(numbers []int64) string {
	var out []string
	for i := 0; i < len(numbers); {
		j := i
		for j+1 < len(numbers) && numbers[j+1] == numbers[j]+1 {
			j++
		}
		switch {
		case len(out) == 20:
			return strings.Join(out, ", ") + ", ..."
		case i == j:
			out = append(out, fmt.Sprint(numbers[i]))
		default:
			out = append(out, fmt.Sprintf("%d-%d", numbers[i], numbers[j]))
		}
		i = j + 1
	}
	return strings.Join(out, ", ")
}
