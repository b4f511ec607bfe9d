package planonly

import (
	"cmp"
	"context"
	_ "embed" // for go:embed
	"errors"
	"slices"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/sql/statement"
)

//go:embed sql/explain.sql
var explainSQL string

// Trial is a superuser's transaction in which statistics are installed and statements are planned.
type Trial struct {
	Tx           pgx.Tx
	files        host.Files
	created, old []string // relation files
}

// Try calls do in a transaction that it rolls back, so other sessions see no change. The server may have rows: Install
// hides them until the rollback. settings are planner settings.
func (s *Server) Try(ctx context.Context, settings map[string]string, do func(*Trial) error) error {
	return s.transaction(ctx, func(t *Trial) error {
		sql := explainSQL + "ALTER FUNCTION foreshadow_explains.plan SET search_path = " + cmp.Or(s.SearchPath, `"$user", public`)
		if _, err := t.Tx.Exec(ctx, sql); err != nil {
			return err
		}
		for name, value := range settings {
			if _, err := t.Tx.Exec(ctx, "SELECT set_config($1, $2, true)", name, value); err != nil {
				return err
			}
		}
		return do(t)
	})
}

// transaction calls do, rolls back unless do has committed, and removes the files in Trial.created.
func (s *Server) transaction(ctx context.Context, do func(*Trial) error) (err error) {
	tx, err := s.Conn.BeginTx(ctx, pgx.TxOptions{BeginQuery: "BEGIN READ WRITE; SET LOCAL search_path = pg_catalog, pg_temp"})
	if err != nil {
		return err
	}
	t := &Trial{Tx: tx, files: s.Files}
	defer func() {
		if e := tx.Rollback(context.WithoutCancel(ctx)); !errors.Is(e, pgx.ErrTxClosed) {
			err = errors.Join(err, e)
		}
		err = errors.Join(err, s.Files.RemoveRelations(context.WithoutCancel(ctx), t.created))
	}()
	return do(t)
}

// Install points the relations to new sparse files and stores their statistics. A table of size zero is empty, so an
// index can be created on it instantly, and given its size by another Install.
func (t *Trial) Install(ctx context.Context, to Statistics) error {
	all, err := catalog.Rows[storage](ctx, t.Tx, storageSQL)
	if err != nil {
		return err
	}
	var checksums bool
	if err := t.Tx.QueryRow(ctx, "SELECT current_setting('data_checksums')::bool").Scan(&checksums); err != nil {
		return err
	}

	sizes, columns := match(all, to)
	for _, x := range sizes {
		if x.File == 0 {
			continue
		}
		t.created, t.old = append(t.created, x.from.path()), append(t.old, x.from.Path)
		if err := createFiles(ctx, t.files, x.from, x.Pages, x.levels, checksums); err != nil {
			return err
		}
	}

	const clear = "DELETE FROM pg_statistic WHERE starelid IN (SELECT oid FROM json_to_recordset($1) r(oid oid))"
	if err := execWithRows(ctx, t.Tx, sizes, sizesSQL, clear); err != nil {
		return err
	}
	if err := storeColumns(ctx, t.Tx, columns); err != nil {
		return err
	}
	return storeExtended(ctx, t.Tx, to.Tables)
}

// Explain returns a statement's generic plan, for a role that may read and write all rows. An error does not abort the
// transaction.
func (t *Trial) Explain(ctx context.Context, sql string) (statement.Plan, error) {
	if _, err := t.Tx.Exec(ctx, "SAVEPOINT plan"); err != nil {
		return statement.Plan{}, err
	}
	// Without RELEASE, which pgx omits, the savepoints nest, and the next write takes a lock for each of them.
	defer func() { _, _ = t.Tx.Exec(ctx, "ROLLBACK TO plan; RELEASE plan") }()
	var answer []byte
	if err := t.Tx.QueryRow(ctx, "SELECT foreshadow_explains.plan($1)", sql).Scan(&answer); err != nil {
		return statement.Plan{}, err
	}
	return parsePlan(answer)
}

// AddIndex adds a newly built B-tree index on a share of the rows, and returns its size in bytes.
func (t *Table) AddIndex(name string, columns []string, share float64) int64 {
	x := Index{Schema: t.Schema, Name: name, Method: "btree", Columns: columns, Size: Size{Rows: t.Size.Rows * share}}
	x.Deduplicated = !slices.ContainsFunc(columns, func(name string) bool { // equal values can differ in these types
		c := t.Column(name)
		return c != nil && slices.Contains([]string{"numeric", "real", "double precision", "jsonb"}, c.Type)
	})
	x.Size.Pages = int64(btreePages(t, &x, x.Size.Rows))
	t.Indexes = append(slices.Clip(t.Indexes), x)
	return x.Size.Pages * pageSize
}
