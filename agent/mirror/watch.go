package mirror

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/cluster/pace"
)

const (
	// fingerprintInterval is how often the fingerprint is read while the counters are unchanged. PostgreSQL updates them late.
	fingerprintInterval = 5 * time.Second
	// quickTimeout bounds queries that read no table. Statements wait for these, so an outage must be detected quickly.
	quickTimeout = 5 * time.Second
	// unpromptedFactor makes periodic fingerprint reads rarer, which leaves time for reads triggered by a change.
	unpromptedFactor = 5
)

// watcher detects schema changes over long-lived connections. Each check reads the activity counters, and reads the
// more expensive fingerprint if they have changed.
type watcher struct {
	databases   []string             // the primary's databases, unless Options.fixed
	unreachable map[string]time.Time // when to retry each database that refused a connection
	found       *Found               // last value passed to Options.Found
	conns       []*pgx.Conn
	now         string // result of readSnapshot in this check
	counters    []int64
	failing     bool   // the last check failed
	hostStamp   string // see postgres.Installation.Stamp

	// The last fingerprint read.
	checked      time.Time
	checkCost    time.Duration // excludes full reads, which are followed by a schema copy anyway
	snapshot     string        // taken just before the read
	prompted     bool          // triggered by a hint or by changed counters
	fingerprints []fingerprint

	hinted  bool        // the schema has probably changed
	waiters []chan bool // callers waiting for the next check

	defaultsSeen string // the snapshot before the defaults were last read
	defaultsRead time.Time
	defaultsCost time.Duration
	sizesRead    time.Time
	sizesCost    time.Duration

	configurationSeen string // the snapshot before the configuration tables were last compared
	configurationRead time.Time
	configurationCost time.Duration
}

// refreshDue reports whether to read the fingerprint. The first triggered read is immediate; later ones are rate-limited.
func (w *watcher) refreshDue(prompted bool) bool {
	rest := writeCheckShare * w.checkCost
	if !prompted {
		rest = max(fingerprintInterval, unpromptedFactor*rest)
	}
	return prompted && !w.prompted || time.Since(w.checked) >= rest
}

// schemaChanged compares the primary's fingerprint with a known one, and returns how long reading the counters took.
func (w *watcher) schemaChanged(ctx context.Context, o Options, known string) (bool, time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, sourceTimeout)
	defer cancel()
	began := time.Now()
	var err error
	if w.now, err = w.readSnapshot(ctx); err != nil {
		return false, 0, err
	}
	if w.now == w.snapshot {
		w.hinted = false
		return false, time.Since(began), nil
	}

	counters := make([]int64, len(w.conns))
	for i, conn := range w.conns {
		if err := queryQuickly(ctx, conn, sqlFile("activity"), &counters[i]); err != nil {
			return false, 0, err
		}
	}

	spent := time.Since(began)
	prompted := w.hinted || !slices.Equal(counters, w.counters)
	if !w.hinted && !w.refreshDue(prompted) {
		return false, spent, nil
	}
	w.hinted = false
	w.counters, w.prompted, w.checked = counters, prompted, time.Now()
	if err := w.refresh(ctx); err != nil {
		return false, 0, err
	}
	return joinFingerprints(o, w.fingerprints) != known, spent, nil
}

// refresh rereads the fingerprints, where possible only their changed parts.
func (w *watcher) refresh(ctx context.Context) (err error) {
	since, _, _ := strings.Cut(w.snapshot, ":") // the oldest transaction that the last read may have missed
	last := w.fingerprints
	w.snapshot, w.fingerprints, w.checkCost = w.now, make([]fingerprint, len(w.conns)), 0
	for i, conn := range w.conns {
		if since != "" {
			began := time.Now()
			if w.fingerprints[i], err = readChanges(ctx, conn, last[i], since); err != nil {
				return err
			}
			w.checkCost += time.Since(began)
		}
		if w.fingerprints[i] == nil {
			if w.fingerprints[i], err = readFingerprint(ctx, conn, nil); err != nil {
				return err
			}
		}
	}
	return nil
}

// connect opens any missing connections and returns the options with all connections set.
func (w *watcher) connect(ctx context.Context, o Options) (Options, error) {
	for len(w.conns) < len(o.Databases) {
		conn, err := connect(ctx, o, o.Databases[len(w.conns)])
		if err != nil {
			return o, err
		}
		w.conns = append(w.conns, conn)
	}
	o.conns = w.conns
	return o, nil
}

// readSnapshot returns the primary's transaction snapshot and configuration load time. While the result is unchanged,
// so are the catalog and the settings.
func (w *watcher) readSnapshot(ctx context.Context) (s string, err error) {
	const sql = "SELECT pg_catalog.concat(pg_catalog.pg_current_snapshot(), ' ', pg_catalog.pg_conf_load_time())"
	err = queryQuickly(ctx, w.conns[0], sql, &s)
	return s, err
}

func queryQuickly(ctx context.Context, conn *pgx.Conn, sql string, to any) error {
	ctx, cancel := context.WithTimeout(ctx, quickTimeout)
	defer cancel()
	return conn.QueryRow(ctx, sql).Scan(to)
}

func (w *watcher) close() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	for _, conn := range w.conns {
		_ = conn.Close(ctx)
	}
	w.conns, w.databases, w.fingerprints, w.snapshot = nil, nil, nil, ""
}

// Hinted checks of the primary's schema may take 1/hintedCheckShare of the time. If the next check is more than
// maxCheckDelay away, a waiting caller learns immediately that the copy may be outdated.
const (
	hintedCheckShare = 5
	maxCheckDelay    = 2 * time.Second
)

// Changed schedules an early check because the primary's schema has probably changed. It does not block.
func (m *Mirror) Changed() { pace.Wake(m.hint) }

// WaitCurrent waits until the copy matches the primary's current schema. It returns false if it cannot confirm this in
// time.
func (m *Mirror) WaitCurrent(ctx context.Context) bool {
	current := make(chan bool, 1)
	select {
	case m.waiters <- current:
	case <-ctx.Done():
		return false
	}
	select {
	case ok := <-current:
		return ok
	case <-ctx.Done():
		return false
	}
}

// Schema returns the number of the schema copy that the session uses. Outside a transaction, this is the newest copy.
func (s *Session) Schema(ctx context.Context) int {
	s.wire.mu.Lock()
	defer s.wire.mu.Unlock()
	if s.wire.dead == nil {
		_ = s.ensureBackend(ctx) // the next statement reports the same error
	}
	return s.wire.generation
}

// Newer reports whether a newer copy than schema exists. If not yet, it first waits for the copy to become current.
func (s *Session) Newer(ctx context.Context, schema int) bool {
	if m := s.mirror; m.schemaNumber() == schema {
		m.WaitCurrent(ctx)
	}
	return s.mirror.schemaNumber() > schema
}

// Current waits until the copy is current and returns its number, or 0 if it cannot confirm this in time.
func (s *Session) Current(ctx context.Context) int {
	if !s.mirror.WaitCurrent(ctx) {
		return 0
	}
	return s.mirror.schemaNumber()
}

func (m *Mirror) schemaNumber() int {
	if g := m.generation(); g != nil {
		return g.info.Number
	}
	return 0
}

// checkSoon records a hint and returns the time of the next check.
func (w *watcher) checkSoon(next time.Time) time.Time {
	w.hinted = true
	if w.failing {
		return next
	}
	return w.checked.Add(hintedCheckShare * w.checkCost)
}

// addWaiter is checkSoon for a caller that waits for the result. No check is needed if nothing has committed.
func (w *watcher) addWaiter(ctx context.Context, next time.Time, current chan bool) time.Time {
	switch {
	case w.unchanged(ctx):
		current <- true
	case w.failing || time.Until(w.checked.Add(hintedCheckShare*w.checkCost)) > maxCheckDelay:
		current <- false
	default:
		w.waiters = append(w.waiters, current)
		return w.checkSoon(next)
	}
	return next
}

// unchanged reports whether no transaction has ended since the last full check.
func (w *watcher) unchanged(ctx context.Context) bool {
	if len(w.conns) == 0 || w.snapshot == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, maxCheckDelay)
	defer cancel()
	now, err := w.readSnapshot(ctx)
	if err != nil {
		w.close()
	}
	return err == nil && now == w.snapshot
}

func (w *watcher) releaseWaiters() {
	for _, current := range w.waiters {
		current <- !w.failing
	}
	w.waiters = nil
}
