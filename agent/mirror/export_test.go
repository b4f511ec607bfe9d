package mirror

import (
	"context"
	"fmt"
	"reflect"

	"foreshadow/agent/postgres/restore"
)

// Refresh rebuilds the copy if the primary's schema has changed, and waits for it.
func (m *Mirror) Refresh(ctx context.Context) error {
	m.building.Lock()
	defer m.building.Unlock()
	var w watcher
	defer w.close()
	o, err := w.findDatabases(ctx, m.opts)
	if err == nil {
		o, err = w.connect(ctx, o)
	}
	if err != nil {
		return err
	}
	var now []fingerprint
	if old := m.generation(); old != nil {
		if now, err = w.readAll(ctx); err != nil || joinFingerprints(o, now) == old.info.Fingerprint {
			return err
		}
	}
	return m.rebuild(ctx, o, now)
}

func (w *watcher) readAll(ctx context.Context) (all []fingerprint, err error) {
	for _, conn := range w.conns {
		f, err := readFingerprint(ctx, conn, nil)
		if err != nil {
			return nil, err
		}
		all = append(all, f)
	}
	return all, nil
}

// FingerprintChecker returns a function that updates the fingerprint incrementally, and compares it with a full one.
func (m *Mirror) FingerprintChecker(ctx context.Context) func() error {
	var w watcher
	return func() error {
		_, err := w.connect(ctx, m.opts)
		if err == nil {
			w.now, err = w.readSnapshot(ctx)
		}
		if err == nil {
			err = w.refresh(ctx)
		}
		if err != nil {
			return err
		}
		all, err := readFingerprint(ctx, w.conns[0], nil)
		if err == nil && !reflect.DeepEqual(w.fingerprints[0], all) {
			err = fmt.Errorf("parts %v differ", w.fingerprints[0].changed(all))
		}
		return err
	}
}

// Fingerprint is that of the primary now.
func (m *Mirror) Fingerprint(ctx context.Context) (string, error) {
	var w watcher
	defer w.close()
	if _, err := w.connect(ctx, m.opts); err != nil {
		return "", err
	}
	all, err := w.readAll(ctx)
	return joinFingerprints(m.opts, all), err
}

// Updated says that the current copy was made from the one before, not as a whole.
func (m *Mirror) Updated() bool { return !exists(m.generation().dir.databaseFile(0)) }

// Dump describes a database as the private server has it, in pg_upgrade's form.
func (m *Mirror) Dump(ctx context.Context, name string) ([]restore.Entry, error) {
	o := m.opts
	o.SourceDSN = m.generation().server.DSN(adminRole, name)
	sql, err := runTool(dumpCommand(ctx, o, database{Name: name}, "--binary-upgrade"))
	return restore.Entries(sql), err
}

// Large has every schema treated as a large one.
func (o Options) Large() Options {
	o.large = 1
	return o
}

// Parts is how many times pg_dump is run for a database's relations.
func (m *Mirror) Parts(ctx context.Context, name string) (int, error) {
	conn, err := connect(ctx, m.opts, name)
	if err != nil {
		return 0, err
	}
	defer conn.Close(ctx)
	var d database
	err = d.readParts(ctx, conn)
	return len(d.Parts), err
}
