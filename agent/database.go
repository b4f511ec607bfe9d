package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"foreshadow/agent/config"
	"foreshadow/agent/governance/notice"
	"foreshadow/agent/orchestrator"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/predict"
	"foreshadow/agent/predict/rates"
	"foreshadow/agent/predict/sampler"
	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/shadow/iceberg"
	"foreshadow/agent/shadow/ingest"
	"foreshadow/agent/shadow/offsite"
	"foreshadow/agent/shadow/verify"
	"foreshadow/cluster/durable"
	"foreshadow/sql/history"
)

// Database holds the stores and workers for one database of the primary.
type Database struct {
	Name      string
	Shadow    *shadow.DB
	Ingest    *ingest.Ingest
	Verifier  *verify.Verifier
	Sampler   *sampler.Sampler
	Predictor *predict.Runner
	offsite   *offsite.Copy  // nil without object storage
	Iceberg   *iceberg.Table // nil unless configured

	stop        func()       // stops the workers and waits; nil while stopped
	inactive    atomic.Bool  // dropped on the primary, or closed to the agent
	slotDropped bool         // its slot is gone; valid only while inactive
	lastRead    atomic.Int64 // last client read while inactive, in Unix nanoseconds
	share       atomic.Int64 // the shadow's memory limit in bytes; 0 means all
}

// firstFile names the first database, which uses the top of the data directory and the unsuffixed slot name.
const firstFile = "database"

// FirstDatabase returns the first database recorded in a data directory, or "".
func FirstDatabase(dir string) string {
	name, _ := os.ReadFile(filepath.Join(dir, firstFile))
	return string(name)
}

// first returns the database that the connection string named when the agent began to follow several.
func first(s *config.Settings) string {
	if name := FirstDatabase(s.Server.DataDir); name != "" && len(s.Source.Databases) > 0 {
		return name
	}
	return s.Source.Database()
}

// rememberFirst records the first database, so that a changed connection string does not mix up histories.
func rememberFirst(s *config.Settings) error {
	if err := durable.WriteFile(filepath.Join(s.Server.DataDir, firstFile), []byte(first(s)), 0o600); err != nil {
		return fmt.Errorf("record the first database: %w", err)
	}
	return nil
}

func databaseDir(s *config.Settings, name string) string {
	if name == first(s) {
		return s.Server.DataDir
	}
	return filepath.Join(s.Server.DataDir, "databases", "="+url.PathEscape(name)) // the prefix rules out ".."
}

// databaseOf returns the database name encoded in a directory's name, or "".
func databaseOf(dir string) string {
	escaped, ok := strings.CutPrefix(filepath.Base(dir), "=")
	name, err := url.PathUnescape(escaped)
	if !ok || err != nil {
		return ""
	}
	return name
}

// storedDirs returns the directories of all databases that have a stored history.
func storedDirs(s *config.Settings) []string {
	all := []string{s.Server.DataDir}
	further, _ := os.ReadDir(filepath.Join(s.Server.DataDir, "databases")) // absent with a single database
	for _, f := range further {
		if strings.HasPrefix(f.Name(), "=") {
			all = append(all, filepath.Join(s.Server.DataDir, "databases", f.Name()))
		}
	}
	return slices.DeleteFunc(all, func(dir string) bool {
		_, err := os.Stat(filepath.Join(dir, "shadow"))
		return err != nil
	})
}

func storedNames(s *config.Settings) (names []string) {
	for _, dir := range storedDirs(s) {
		if dir == s.Server.DataDir {
			names = append(names, first(s))
		} else {
			names = append(names, databaseOf(dir))
		}
	}
	return names
}

// HasHistory reports whether the data directory holds the history of any database.
func HasHistory(s *config.Settings) bool { return len(storedDirs(s)) > 0 }

var notInSlots = regexp.MustCompile(`[^a-z0-9_]`)

// SlotName returns the name of a database's replication slot, which must be unique on the primary.
func SlotName(s *config.Settings, name string) string {
	if name == first(s) {
		return s.Source.Slot
	}
	const longest = 63
	plain := notInSlots.ReplaceAllString(strings.ToLower(name), "_")
	if slot := s.Source.Slot + "_" + plain; plain == name && len(slot) <= longest {
		return slot
	}
	sum := fmt.Sprintf("_%08x", crc32.ChecksumIEEE([]byte(name)))
	slot := s.Source.Slot + "_" + plain
	return slot[:min(len(slot), longest-len(sum))] + sum
}

// CaptureOptions returns the capture options for a database.
func CaptureOptions(s *config.Settings, name string) (capture.Options, error) {
	dsn, err := SourceDSN(s.Source)
	if err != nil {
		return capture.Options{}, err
	}
	if name != s.Source.Database() {
		dsn = conninfo.With(dsn, "dbname", name)
	}
	return capture.Options{DSN: dsn, Slot: SlotName(s, name), Publication: s.Source.Publication, Failover: s.Source.Failover,
		Triggers: s.Source.Triggers}, nil
}

// open opens a database's stores and creates its workers.
func (ds *Set) open(ctx context.Context, name string) (_ *Database, err error) {
	d, dir := &Database{Name: name}, databaseDir(ds.settings, name)
	if err := os.MkdirAll(dir, 0o711); err != nil {
		return nil, fmt.Errorf("create the directory of database %q: %w", name, err)
	}
	_ = os.Remove(filepath.Join(dir, "statistics.json")) // earlier versions stored values of masked columns here
	options, err := shadowOptions(ds.settings, dir, ds.log)
	if err != nil {
		return nil, err
	}
	if d.offsite, err = offsiteCopy(ds.settings, name, ds.SystemID, ds.log); err != nil {
		return nil, err
	}
	options.Offsite = d.offsite
	if d.Shadow, err = shadow.Open(ctx, options); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, d.Shadow.Close())
		}
	}()
	if d.Iceberg, err = lake(ds.settings, d, dir, ds.SystemID, ds.log); err != nil {
		return nil, err
	}
	source, err := CaptureOptions(ds.settings, name)
	if err != nil {
		return nil, err
	}
	source.Spool, source.Log = filepath.Join(dir, "spool"), ds.log
	if err := ds.openCapture(d, source); err != nil {
		return nil, err
	}
	if err := ds.openForecasts(d, source.DSN, dir); err != nil {
		return nil, err
	}
	return d, d.dropPins(context.WithoutCancel(ctx))
}

// openCapture creates the ingest loop and the verifier.
func (ds *Set) openCapture(d *Database, o capture.Options) error {
	s := ds.settings
	source, err := capture.New(o)
	if err != nil {
		return err
	}
	budget, err := config.ParseSize(s.Source.WALBudget)
	if err != nil {
		return err
	}
	free, err := config.ParseSize(s.Shadow.MinFree)
	if err != nil {
		return err
	}
	d.Ingest, err = ingest.New(ingest.Options{Name: d.Name, Source: source, Store: d.Shadow, Budget: budget, MinFree: free,
		LogFree: func(ctx context.Context) (int64, bool) { return d.Sampler.WALFree(ctx) },
		Copies:  cap(ds.copying), Copying: ds.copying, Renew: s.Source.Renew, Changed: ds.mirror.Changed,
		Gap:      func(g shadow.Gap) { ds.notify(gapNotice(g)) },
		Handover: func(ctx context.Context, slot string) (capture.Handover, bool) { return ds.handover(ctx, slot) }, Log: ds.log})
	if err != nil {
		return err
	}
	d.Verifier, err = verify.New(verify.Options{Source: source, Store: d.Shadow,
		Reached: func() history.LSN { return d.Ingest.Status().Received },
		Ready:   d.Ingest.Ready(), Interval: s.Verify.Interval, Hold: s.Verify.Snapshot, Log: ds.log})
	return err
}

// gapNotice builds the notice for a capture gap, including any commits that the primary lost.
func gapNotice(g shadow.Gap) notice.Notice {
	n := notice.Notice{Topic: "capture", Object: g.Source, Source: g.Source, Text: g.Reason, Stands: true,
		Subject:   fmt.Sprintf("the history of database %s has a gap after %s", g.Source, g.From),
		Statement: "SELECT * FROM foreshadow.capture_gaps ORDER BY noticed_at DESC"}
	if g.Lost != "" {
		n.Subject = fmt.Sprintf("the primary of database %s %s", g.Source, g.Lost)
		n.Statement = fmt.Sprintf("SELECT * FROM foreshadow.change_log WHERE lsn > '%s' AND lsn < '%s' ORDER BY lsn, seq",
			g.From, g.To)
	}
	return n
}

func (ds *Set) openForecasts(d *Database, dsn, dir string) (err error) {
	f, data := ds.settings.Forecast, ds.settings.Server.DataDir
	d.Sampler, err = sampler.New(sampler.Options{DSN: dsn, Store: d.Shadow, Interval: f.SampleInterval, DiskPath: data,
		Log: ds.log})
	if err != nil {
		return err
	}
	inbox := filepath.Join(dir, inboxName)
	if err := os.MkdirAll(inbox, 0o700); err != nil {
		return fmt.Errorf("create the import directory: %w", err)
	}
	measured, err := rates.Read(data)
	if err != nil {
		ds.log.Warn("using the default rates to estimate schema changes", "error", err)
	}
	d.Predictor, err = predict.New(predict.Options{Rates: measured, Store: d.Shadow, Ready: d.Ingest.Ready(),
		References: d.Sampler.References, Partitions: d.Sampler.Partitions, Held: d.Sampler.Held, Inbox: inbox,
		Ranges: d.Sampler.Ranges, Sampled: d.Sampler.Sampled(),
		Events: f.EventsFile, Interval: f.Interval, Log: ds.log})
	return err
}

// inboxName is the directory in which import commands leave files for the agent.
const inboxName = "import"

// Inbox returns a database's import directory. It exists only if the agent follows the database.
func Inbox(s *config.Settings, name string) string {
	return filepath.Join(databaseDir(s, cmp.Or(name, first(s))), inboxName)
}

// start runs the database's workers until d.end is called.
func (d *Database) start(ctx context.Context, parts *errgroup.Group) {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	d.stop = func() { cancel(); <-ended }
	d.slotDropped = false
	d.inactive.Store(false)
	parts.Go(func() error {
		defer close(ended)
		own, within := errgroup.WithContext(ctx)
		runAll(within, own, map[string]func(context.Context) error{"ingest": d.Ingest.Run, "sampler": d.Sampler.Run,
			"verify": d.Verifier.Run, "predict": d.Predictor.Run})
		if d.Iceberg != nil {
			own.Go(func() error { d.Iceberg.Run(within); return nil })
		}
		if err := own.Wait(); err != nil {
			return fmt.Errorf("database %q: %w", d.Name, err)
		}
		return nil
	})
}

// dropPins removes the pins of builds that were interrupted by a process exit.
func (d *Database) dropPins(ctx context.Context) error {
	pins, err := d.Shadow.Pins(ctx)
	for _, p := range pins {
		if strings.HasPrefix(p.Name, orchestrator.PinPrefix) {
			err = errors.Join(err, d.Shadow.Unpin(ctx, p.Name))
		}
	}
	return err
}
