package agent

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"

	"foreshadow/agent/config"
	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/iceberg"
	"foreshadow/agent/shadow/objectstore"
)

// lake returns the Iceberg table for a database's change log, or nil if none is configured. Files are staged in the
// segment directory, the only one that the shadow may write to.
func lake(s *config.Settings, d *Database, dir string, system func() string, log *slog.Logger) (*iceberg.Table, error) {
	o := s.Storage
	if o.Iceberg == "" {
		return nil, nil
	}
	if o.IcebergInterval <= 0 {
		return nil, fmt.Errorf("storage.iceberg-interval must be above 0")
	}
	store, err := objectstore.New(objectstore.Options{Endpoint: o.Endpoint, Region: o.Region,
		URL:             strings.TrimRight(o.Iceberg, "/") + "/" + escapeName(d.Name) + "/change_log",
		CredentialsFile: o.CredentialsFile, CAFile: o.CAFile, InstanceRole: o.InstanceRole})
	if err != nil {
		return nil, fmt.Errorf("settings of the Iceberg table: %w", err)
	}
	return iceberg.New(iceberg.Options{Store: store, Interval: o.IcebergInterval, Dir: filepath.Join(dir, "shadow", "segments"), System: system, Log: log,
		Changes: func(ctx context.Context, from iceberg.Changes, file string) (iceberg.Changes, error) {
			c, err := d.Shadow.Changes(ctx, shadow.Changes(from), file)
			return iceberg.Changes(c), err
		},
		Has: func(ctx context.Context, last iceberg.Changes) (bool, error) {
			return d.Shadow.Has(ctx, last.Last, last.At)
		}}), nil
}

// escapeName escapes a database name for use in a path that all Iceberg readers accept. Bytes other than letters,
// digits, _ and - become =XX.
func escapeName(name string) string {
	var b strings.Builder
	for _, c := range []byte(name) {
		if c == '_' || c == '-' || '0' <= c && c <= '9' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "=%02X", c)
		}
	}
	return b.String()
}
