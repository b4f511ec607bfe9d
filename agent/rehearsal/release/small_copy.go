package release

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/agent/postgres/restore"
	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/load"
	"foreshadow/sql/quote"
)

const (
	// smallCopySize limits the tables that a small copy has in full.
	smallCopySize = 8 << 20
	// These limit what it has of each other table that the script names. A safer migration changes 1,000 rows at once.
	sampleRows  = 2500
	sampleBytes = 4 << 20
	maxSamples  = 20 // a table can have thousands of partitions

	// startDatabase is the template from which a small copy is reset.
	startDatabase = "foreshadow_start"
)

var errNoFurtherCopy = errors.New("a clone has no unchanged copy")

// smallCopy is a server with the unchanged database, but with few rows. Resetting it does not take longer for a large database.
type smallCopy struct {
	*host.Lease // nil until it is copied
	emptied     []largeRelation
	samples     []tableSample
}

// largeRelation is a row of sql/large_relations.sql.
type largeRelation struct {
	Schema, Name, Owner       string
	IsView, ForcesRowSecurity bool
	Columns                   string   // those that can be written, as a quoted list
	Paths                     []string // of its files and those of its indexes
}

func (r largeRelation) qualifiedName() string { return quote.Qualified(r.Schema, r.Name) }

// forceSQL returns the statement that lifts or restores the row-level security of the table's owner, if it has that.
func (r largeRelation) forceSQL(keywords string) string {
	if !r.ForcesRowSecurity {
		return ""
	}
	return "ALTER TABLE " + r.qualifiedName() + " " + keywords + " ROW LEVEL SECURITY;"
}

type tableSample struct {
	largeRelation
	rows []byte // in the text format of COPY
}

// beginSmallCopy does the part of the work that needs the candidate before its migration.
func beginSmallCopy(ctx context.Context, t *measurement) (_ *smallCopy, err error) {
	if t.candidate.IsClone() {
		return nil, errNoFurtherCopy
	}

	c := &smallCopy{}
	if c.emptied, err = rehearsal.OwnerRows[largeRelation](ctx, t.candidate, sqlFile("large_relations"), smallCopySize); err != nil {
		return nil, fmt.Errorf("list the large tables: %w", err)
	}
	named := difference.NamesIn(t.Script)
	var omitted []string
	for _, r := range c.emptied {
		omitted = append(omitted, r.Paths...)
		isNamed := named[r.Name] || named.HasAny(t.Owners[r.Name]...)
		if isNamed && !r.IsView && len(c.samples) < maxSamples {
			c.samples = append(c.samples, tableSample{r, readSample(ctx, t.candidate, r)})
		}
	}

	if copier, canOmit := t.Origin.(rehearsal.PartialCopier); canOmit {
		c.Lease, err = copier.CopyWithout(ctx, t.candidate, omitted)
	}
	return c, err
}

// readSample returns some rows of a table, or none after an error.
func readSample(ctx context.Context, server *host.Lease, r largeRelation) []byte {
	conn, err := server.ConnectAs(ctx, load.Unprivileged(r.Owner), server.Name)
	if err != nil {
		return nil
	}
	defer conn.Close(context.WithoutCancel(ctx))

	var rows limitedBuffer
	sql := fmt.Sprintf("%s COPY (SELECT %s FROM ONLY %s LIMIT %d) TO STDOUT", scanSettingsSQL+r.forceSQL("NO FORCE"), r.Columns,
		r.qualifiedName(), sampleRows)
	_, _ = conn.PgConn().CopyTo(ctx, &rows, sql) // it writes whole rows
	return rows.Bytes()
}

// limitedBuffer refuses to hold more than sampleBytes.
type limitedBuffer struct{ bytes.Buffer }

func (b *limitedBuffer) Write(p []byte) (int, error) {
	if b.Len()+len(p) > sampleBytes {
		return 0, bytes.ErrTooLarge
	}
	return b.Buffer.Write(p)
}

// open copies the server unless that is done, and empties its large tables. The caller must call release.
func (c *smallCopy) open(ctx context.Context, t *measurement) (err error) {
	if c.Lease == nil {
		if c.Lease, err = t.copyUnchanged(ctx); err != nil {
			return err
		}
	} else if err := c.Start(ctx); err != nil {
		return err
	}
	if err := t.restoreOwnerRights(ctx, c.Lease); err != nil {
		return err
	}

	var tables, views []string
	for _, r := range c.emptied {
		if r.IsView {
			views = append(views, r.qualifiedName())
		} else {
			tables = append(tables, r.qualifiedName())
		}
	}
	empty := quote.Fill(sqlFile("empty_relations"), quote.Fields{"tables": namesArraySQL(tables), "views": namesArraySQL(views)})

	// A lock of autovacuum would be taken for an interruption.
	err = c.Exec(ctx, inside.Owner, c.Name, "ALTER SYSTEM SET fsync = off", "ALTER SYSTEM SET autovacuum = off", "SELECT pg_reload_conf()", empty)
	if err != nil {
		return fmt.Errorf("empty the large tables: %w", err)
	}
	return c.administer(ctx, "ALTER DATABASE "+quote.Ident(c.Name)+" RENAME TO "+startDatabase)
}

// namesArraySQL returns an array of texts that is safe inside a dollar-quoted string.
func namesArraySQL(names []string) string {
	return "ARRAY(SELECT json_array_elements_text(" + restore.JSON(append([]string{}, names...)) + "::json))"
}

func (c *smallCopy) release() {
	if c != nil && c.Lease != nil {
		c.Release()
		c.Lease = nil
	}
}

// administer runs scripts in another database than the tested one.
func (c *smallCopy) administer(ctx context.Context, scripts ...string) error {
	database := "postgres"
	if c.Name == database {
		database = "template1"
	}
	return c.Exec(ctx, inside.Owner, database, scripts...)
}

// reset returns the database to its state before the migration.
func (c *smallCopy) reset(ctx context.Context) error {
	name := quote.Ident(c.Name)
	err := c.administer(ctx, "DROP DATABASE IF EXISTS "+name+" WITH (FORCE)", "CREATE DATABASE "+name+" TEMPLATE "+startDatabase,
		quote.Fill(sqlFile("database_properties"), quote.Fields{"from": quote.Literal(startDatabase), "to": quote.Literal(c.Name)}))
	if err != nil {
		return fmt.Errorf("reset the copy: %w", err)
	}
	if len(c.samples) == 0 {
		return nil
	}

	// The rows that a sample refers to can be missing. Its owner loads it, because constraints and indexes can run code.
	alter := "ALTER DATABASE " + name
	if err := c.administer(ctx, alter+" SET session_replication_role = replica"); err != nil {
		return err
	}
	for _, s := range c.samples {
		_ = c.loadSample(ctx, s) // the table then remains empty, in each run alike
	}
	return cmp.Or(ctx.Err(), c.administer(ctx, alter+" RESET session_replication_role"))
}

func (c *smallCopy) loadSample(ctx context.Context, s tableSample) error {
	conn, err := c.ConnectAs(ctx, load.Unprivileged(s.Owner), c.Name)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))

	sql := fmt.Sprintf("%s COPY %s (%s) FROM STDIN", scanSettingsSQL+s.forceSQL("NO FORCE"), s.qualifiedName(), s.Columns)
	if _, err := conn.PgConn().CopyFrom(ctx, bytes.NewReader(s.rows), sql); err != nil {
		return err
	}
	return restore.Exec(ctx, conn.PgConn(), s.forceSQL("FORCE")+"COMMIT")
}
