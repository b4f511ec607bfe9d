// Package sampler measures the primary and its host for forecasts: statements, sessions, database counters, sizes,
// bloat, keys, locks, CPU, memory, disk and network. To protect the primary, it only reads, uses short timeouts, and
// backs off when a reading fails or is slow.
package sampler

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/cluster/pace"
	"foreshadow/forecast"
	"foreshadow/forecast/series"
)

//go:embed sql
var sqlFiles embed.FS

// sqlFile returns the text of sql/NAME.sql.
func sqlFile(name string) string {
	text, _ := sqlFiles.ReadFile("sql/" + name + ".sql") // TestSQLFileNames in package agent checks the names
	return string(text)
}

// Store stores samples.
type Store interface {
	AppendSamples(ctx context.Context, samples []forecast.Sample) error
}

// Options configures a Sampler. Interval is 10 seconds by default.
type Options struct {
	DSN      string
	Store    Store
	Interval time.Duration
	DiskPath string // a path on the disk that holds the agent's data
	Clock    func() time.Time
	Log      *slog.Logger
}

const (
	topSeries  = 80   // statements, users and applications with separate series; the rest is "other"
	maxObjects = 2000 // the tables, and the keys, that are measured
)

// A reading is canceled after timeout. One that takes longer than slow runs less often.
const (
	timeout    = 2 * time.Second
	slow       = 500 * time.Millisecond
	maxBackoff = 10 * time.Minute
	perRound   = 6 // rounds between readings of sizes and keys, which change slowly
)

// Sampler takes a round of readings at each interval.
type Sampler struct {
	o           Options
	conn        *pgx.Conn
	db          querier // conn, or the connection that Once was given
	objects     int     // limit on tables, and on keys
	lookups     int     // limit on key lookups in a round
	lookupTime  time.Duration
	counted     *pgx.Conn // connection of the last counters, which are not comparable across servers
	collectors  []*collector
	connectAt   time.Time // earliest time to reconnect
	connectErr  int
	statements  *statements
	database    *database
	activity    *activity
	host        *host
	locks       locks
	found       map[string]lookUp // by key
	mu          sync.Mutex
	references  []forecast.Reference
	partitions  []forecast.Reference
	usage       []forecast.RoleUsage
	ranges      []forecast.PartitionRange
	sampled     chan struct{} // closed after the first round of readings
	markSampled func()        // closes sampled once, because Run may be called again
	data        string        // copy of host.data
	searched    chan struct{} // closed when the primary is located or locateTimeout has passed
	endSearch   func()
}

// collector is one kind of reading with its own interval.
type collector struct {
	name  string
	every time.Duration
	local bool // needs no connection
	read  func(ctx context.Context, b *batch) error
	due   time.Time
	fails int
}

// New returns a Sampler, which connects when it runs.
func New(o Options) (*Sampler, error) {
	if o.Store == nil {
		return nil, errors.New("sampler needs a store")
	}
	if _, err := conninfo.Parse(o.DSN); err != nil {
		return nil, err
	}
	if o.Interval <= 0 {
		o.Interval = 10 * time.Second
	}
	if o.Clock == nil {
		o.Clock = time.Now
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	s := &Sampler{
		o: o, database: &database{}, locks: locks{seen: map[string]bool{}}, found: map[string]lookUp{},
		host:       &host{proc: "/proc", disk: cmp.Or(o.DiskPath, "/")},
		statements: &statements{top: topSeries, texts: map[int64]string{}, score: map[int64]score{}},
		activity:   &activity{top: topSeries, users: map[string]float64{}, applications: map[string]float64{}},
		searched:   make(chan struct{}), sampled: make(chan struct{}),
		objects: maxObjects, lookups: maxLookups, lookupTime: slow,
	}
	s.endSearch = sync.OnceFunc(func() { close(s.searched) })
	s.markSampled = sync.OnceFunc(func() { close(s.sampled) })
	s.collectors = []*collector{
		{name: "database", every: o.Interval, read: s.readDatabase},
		{name: "host", every: o.Interval, local: true, read: s.readHost},
		{name: "disks", every: perRound * o.Interval, read: s.readDisks},
		{name: "activity", every: o.Interval, read: s.readActivity},
		{name: "statements", every: o.Interval, read: s.readStatements},
		{name: "locks", every: o.Interval, read: s.readLocks},
		{name: "tables", every: perRound * o.Interval, read: s.readTables},
		{name: "bloat", every: max(bloatInterval, o.Interval), read: s.readBloat},
		{name: "keys", every: perRound * o.Interval, read: s.readKeys},
		{name: "bounds", every: perRound * o.Interval, read: s.readBounds},
		{name: "references", every: perRound * o.Interval, read: s.readReferences},
	}
	return s, nil
}

// Run samples until ctx is canceled. Failed readings are logged and retried.
func (s *Sampler) Run(ctx context.Context) error {
	defer s.disconnect()
	defer time.AfterFunc(locateTimeout, s.endSearch).Stop()
	for range pace.Every(ctx, s.o.Interval) {
		if err := s.Sample(ctx); err != nil && ctx.Err() == nil {
			s.o.Log.Warn("could not store samples", "error", err)
		}
		s.markSampled()
	}
	return nil
}

// Sample takes and stores every reading that is due. It must not be called concurrently.
func (s *Sampler) Sample(ctx context.Context) error {
	b := &batch{at: s.o.Clock()}
	for _, c := range s.collectors {
		if b.at.Before(c.due) || !c.local && !s.connect(ctx) {
			continue
		}
		if !c.local && s.conn != s.counted {
			s.counted, s.db = s.conn, s.conn
			s.statements.before, s.database.before = nil, nil
			s.locate(ctx)
		}
		s.collect(ctx, c, b)
	}
	if len(b.samples) == 0 {
		return nil
	}
	err := s.o.Store.AppendSamples(ctx, b.samples)
	// The store may be reopening its file, and the first forecast needs the first round's keys and sizes.
	if err != nil && pace.Sleep(ctx, s.o.Interval/4) {
		err = s.o.Store.AppendSamples(ctx, b.samples)
	}
	if err != nil {
		return fmt.Errorf("append samples: %w", err)
	}
	return nil
}

// collect takes one reading and schedules the next. It backs off after a failure, and limits a slow reading to 5% of
// the time.
func (s *Sampler) collect(ctx context.Context, c *collector, b *batch) {
	ctx, cancel := context.WithTimeout(ctx, 2*timeout)
	defer cancel()
	start := time.Now()
	err := c.read(ctx, b) // samples from before a failure are still valid
	took := time.Since(start)
	wait := c.every
	switch {
	case err != nil:
		c.fails++
		wait = backoff(c.every, c.fails)
		if c.fails == 1 {
			s.o.Log.Warn("reading failed; retrying later", "reading", c.name, "error", err)
		}
		if s.conn != nil && s.conn.IsClosed() {
			s.disconnect()
		}
	default:
		if c.fails > 0 {
			s.o.Log.Info("reading works again", "reading", c.name)
		}
		c.fails = 0
	}
	if took > slow {
		wait = max(wait, min(20*took, maxBackoff))
	}
	c.due = b.at.Add(wait - c.every/10) // tolerate a slightly early tick
}

// backoff doubles the interval with each consecutive failure, up to ten minutes.
func backoff(every time.Duration, fails int) time.Duration {
	return min(every<<min(fails, 10), max(maxBackoff, every))
}

// References returns the foreign keys that were read last.
func (s *Sampler) References() []forecast.Reference {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.references
}

// Partitions pairs each leaf partition with each of its ancestors.
func (s *Sampler) Partitions() []forecast.Reference {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.partitions
}

// Ranges returns the ranges of partitions that were read last.
func (s *Sampler) Ranges() []forecast.PartitionRange {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ranges
}

// Sampled is closed when Run has finished its first round of readings, successful or not.
func (s *Sampler) Sampled() <-chan struct{} { return s.sampled }

// batch gathers the samples of one round.
type batch struct {
	at      time.Time
	samples []forecast.Sample
}

// add appends a sample. The object is empty for server-wide measures.
func (b *batch) add(m series.Measure, object string, value float64) {
	b.samples = append(b.samples, forecast.Sample{Series: m.Series(object), At: b.at, Value: value})
}

// addStatement appends a sample for a statement. text is empty until it is known.
func (b *batch) addStatement(m series.Measure, id, text string, value float64) {
	m.Text = text
	b.add(m, id, value)
}
