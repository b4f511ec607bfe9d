package mirror

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	// lookInterval is how often the fingerprint is read though the counters stand still: PostgreSQL writes them late.
	lookInterval = 5 * time.Second
	// quickTimeout bounds queries that read no table. Statements wait for them, so a primary that is gone must show soon.
	quickTimeout = 5 * time.Second
	// unpromptedFactor makes looks without a reason rarer, which leaves their share of time to those with one.
	unpromptedFactor = 5
)

// watcher finds schema changes over connections that stay open until something fails. It reads counters each time, and
// the fingerprint, which costs more, when they have moved.
type watcher struct {
	databases   []string             // the primary's, unless Options.fixed
	unreachable map[string]time.Time // until when databases are left out that refused a connection
	found       *Found               // as last told to Options.Found
	conns       []*pgx.Conn
	now         string // see readSnapshot, as of this check
	counters    []int64
	failing     bool // the last check failed

	// The last look at the catalogs.
	checked      time.Time
	checkCost    time.Duration // without reading all of them, after which the schema is copied anyway
	snapshot     string        // read just before it
	prompted     bool          // it had a reason
	fingerprints []fingerprint

	hinted  bool        // the schema has probably changed
	waiters []chan bool // callers who wait for the next check

	defaultsSeen string // the snapshot before they were last read
	defaultsRead time.Time
	defaultsCost time.Duration
	sizesRead    time.Time
	sizesCost    time.Duration

	configurationSeen string // the snapshot before the configuration tables were last compared
	configurationRead time.Time
	configurationCost time.Duration
}

// lookDue says whether to read the fingerprint. The first look with a reason comes at once, later ones in their share of
// the time.
func (w *watcher) lookDue(prompted bool) bool {
	rest := lookShare * w.checkCost
	if !prompted {
		rest = max(lookInterval, unpromptedFactor*rest)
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
	counters, err := w.readCounters(ctx)
	if err != nil {
		return false, 0, err
	}
	spent := time.Since(began)
	prompted := w.hinted || !slices.Equal(counters, w.counters)
	if !w.hinted && !w.lookDue(prompted) {
		return false, spent, nil
	}
	w.hinted = false
	w.counters, w.prompted, w.checked = counters, prompted, time.Now()
	if err := w.look(ctx); err != nil {
		return false, 0, err
	}
	return joinFingerprints(o, w.fingerprints) != known, spent, nil
}

// look brings the fingerprints up to date.
func (w *watcher) look(ctx context.Context) (err error) {
	since, _, _ := strings.Cut(w.snapshot, ":") // the oldest transaction that the last look may not have seen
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
			if w.fingerprints[i], err = readFingerprint(ctx, conn); err != nil {
				return err
			}
		}
	}
	return nil
}

// connect connects to those databases that it is not connected to, and returns the options with all connections.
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

// readCounters reads the counters of all databases.
func (w *watcher) readCounters(ctx context.Context) ([]int64, error) {
	out := make([]int64, len(w.conns))
	for i, conn := range w.conns {
		if err := queryQuickly(ctx, conn, activitySQL, &out[i]); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// readSnapshot reads which transactions have ended, and when the server last read its files: as long as it stays the same,
// so do the catalog and the settings.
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

// Prompted checks of the primary's schema may take 1/hintedCheckShare of the time. A caller who would wait longer than
// maxCheckDelay for the next one is told at once that the copy may be outdated.
const (
	hintedCheckShare = 5
	maxCheckDelay    = 2 * time.Second
)

// Changed has the primary's schema checked soon, because it has probably changed. It does not wait.
func (m *Mirror) Changed() {
	select {
	case m.hint <- struct{}{}:
	default:
	}
}

// WaitCurrent waits until the copy has the primary's schema of now. It returns false when that cannot be known in time.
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

// Schema numbers the copy of the primary's schema that the session uses, the newest one outside a transaction.
func (s *Session) Schema(ctx context.Context) int {
	s.wire.mu.Lock()
	defer s.wire.mu.Unlock()
	if s.wire.dead == nil {
		_ = s.ensureBackend(ctx) // the next statement reports the same error
	}
	return s.wire.generation
}

// Newer waits until the copy is current, as far as the primary answers, and says whether it is newer than a given one.
func (s *Session) Newer(ctx context.Context, schema int) bool {
	if m := s.mirror; m.schemaNumber() == schema {
		m.WaitCurrent(ctx)
	}
	return s.mirror.schemaNumber() > schema
}

// Current waits until the copy is current and returns its number, or 0 when that cannot be known in time.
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

// checkSoon returns the time of the next check, now that there is a reason for one.
func (w *watcher) checkSoon(next time.Time) time.Time {
	w.hinted = true
	if w.failing {
		return next
	}
	return w.checked.Add(hintedCheckShare * w.checkCost)
}

// addWaiter is checkSoon for a caller who waits for the result. If nothing was committed since, none is needed.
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

// unchanged says that no transaction has ended since the last full check.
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
