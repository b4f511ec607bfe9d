package sampler

import (
	"context"
	"fmt"
	"strings"
	"time"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/forecast/series"
	"foreshadow/sql/units"
)

// contentsInterval is long because the server examines every file.
const contentsInterval = 5 * time.Minute

// diskParts do not overlap. Each has its own query, because a server can withhold any of them.
var diskParts = []struct{ name, sql string }{
	{"this database", "SELECT pg_database_size(current_database())"},
	{"other databases", "SELECT sum(pg_database_size(oid)) FROM pg_database WHERE datname <> current_database() " +
		"AND (has_database_privilege(oid, 'CONNECT') OR pg_has_role('pg_read_all_stats', 'USAGE'))"},
	{"shared catalogs", "SELECT pg_tablespace_size('pg_global')"},
	{"WAL", "SELECT sum(size) FROM pg_ls_waldir()"},
	{"logs", "SELECT sum(size) FROM pg_ls_logdir() WHERE current_setting('logging_collector')::bool"},
	{"temporary files", "SELECT sum(size) FROM pg_tablespace, pg_ls_tmpdir(oid) WHERE spcname <> 'pg_global'"},
}

// DiskContents is the space that a server uses, as far as SQL shows it. A database includes its large objects.
type DiskContents struct {
	Bytes    map[string]float64 `json:"bytes"`
	Withheld []string           `json:"withheld,omitempty"`
}

// ReadDiskContents measures the parts that the role may see.
func ReadDiskContents(ctx context.Context, db querier) (DiskContents, error) {
	c := DiskContents{Bytes: map[string]float64{}}
	for i, part := range diskParts {
		var bytes float64
		switch err := db.QueryRow(ctx, "SELECT coalesce(("+part.sql+"), 0)::float8").Scan(&bytes); {
		case err == nil:
			c.Bytes[part.name] = bytes
		case conninfo.Withheld(err) && i > 0: // without the database, the sum means nothing
			c.Withheld = append(c.Withheld, part.name)
		default:
			return DiskContents{}, fmt.Errorf("measure %s: %w", part.name, err)
		}
	}
	return c, nil
}

// Total returns the sum of the parts.
func (c DiskContents) Total() (sum float64) {
	for _, bytes := range c.Bytes {
		sum += bytes
	}
	return sum
}

// Describe lists the parts, and the rest of the used bytes.
func (c DiskContents) Describe(used float64) string {
	var parts []string
	for _, part := range diskParts {
		if bytes := c.Bytes[part.name]; bytes > 0 {
			parts = append(parts, part.name+" "+units.Size(bytes))
		}
	}
	if rest := used - c.Total(); rest > used/100 {
		parts = append(parts, "files that SQL does not show "+units.Size(rest))
	}

	text := "In use: " + strings.Join(parts, ", ") + "."
	if len(c.Withheld) > 0 {
		text += " The role cannot measure " + strings.Join(c.Withheld, ", ") + "; that needs pg_monitor."
	}
	return text
}

// readDeclaredDisk derives the free space of the primary's disk from Options.DiskSize.
func (s *Sampler) readDeclaredDisk(ctx context.Context, b *batch) error {
	if s.o.DiskSize == 0 {
		return nil
	}
	c, err := ReadDiskContents(ctx, s.db)
	if err != nil {
		return err
	}

	b.add(series.HostDiskTotal, "", s.o.DiskSize)
	b.add(series.HostDiskFree, "", max(0, s.o.DiskSize-c.Total()))
	if len(c.Withheld) > 0 {
		return reasonError("the sum omits " + strings.Join(c.Withheld, ", "))
	}
	return nil
}
