package engine

import (
	"context"
	_ "embed"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"foreshadow/sql/parse"
	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
)

// backend is the client's session on the mirror, with what has to be known of its transaction there.
type backend struct {
	MirrorSession
	begun     bool            // a statement has run since the last Sync
	temporary bool            // there may be temporary tables, which come and go: no meaning of a name is kept
	writing   bool            // the implicit transaction may make some
	local     bool            // it has what a transaction that began anew would lose, such as a setting of SET LOCAL
	implicit  bool            // the transaction block is one of ours, for the statements of one query string
	block     string          // what begins the transaction block anew; "" once that would lose something
	notices   []*sqlerr.Error // our own

	approver bool // the login is nobody on the primary
	member   bool // of one of the two accounts

	ran    bool          // something that may change settings, since the last Sync
	last   *surroundings // as they were when last asked for, and still are if steady
	lastAt moment
}

// Sync ends the implicit transaction, and with it what was set for it only.
func (b *backend) Sync(ctx context.Context) error {
	if b.ran {
		b.ran, b.last = false, nil
	}
	b.begun, b.writing, b.local = false, false, false
	return b.MirrorSession.Sync(ctx)
}

// beginImplicit begins a transaction block for the statements of one query string, as PostgreSQL does.
func (b *backend) beginImplicit(ctx context.Context) error {
	if b.TxStatus() != 'I' {
		return nil
	}
	if err := b.Sync(ctx); err != nil { // what we have asked ourselves
		return err
	}
	b.implicit, b.block = true, "BEGIN READ WRITE" // also if a cancel request meets it
	return b.run(ctx, b.block)
}

// endImplicit ends that block, if the client has not ended it or made it its own. A cancel request may end the COMMIT,
// which computes the rows of cursors WITH HOLD, but leaves no block.
func (b *backend) endImplicit(ctx context.Context) (err error) {
	if !b.implicit {
		return nil
	}
	b.implicit = false
	if b.TxStatus() == 'T' {
		err = b.run(ctx, "COMMIT")
	}
	if b.TxStatus() != 'I' {
		err = errors.Join(err, b.run(context.WithoutCancel(ctx), "ROLLBACK"))
	}
	return err
}

// settings are the parameters that change how values are written, as they are now: PostgreSQL reports them only when a
// message has been answered.
func (b *backend) settings(ctx context.Context) (map[string]string, error) {
	status := b.Status()
	if !b.ran {
		return status, nil
	}
	found, err := b.Query(ctx, "SELECT n, pg_catalog.current_setting(n) "+
		"FROM pg_catalog.unnest('{TimeZone,DateStyle,IntervalStyle}'::pg_catalog.text[]) n")
	for _, row := range found {
		status[text(row[0])] = text(row[1])
	}
	return status, err
}

// steady says that nothing has changed a setting since the last Sync, and that no portal is open which may still do so.
func (b *backend) steady() bool { return !b.ran && b.TxStatus() == 'I' }

func (b *backend) Execute(
	ctx context.Context, name string, params [][]byte, paramFormats, resultFormats []int16,
) (result.Rows, error) {
	b.ran = true
	return b.MirrorSession.Execute(ctx, name, params, paramFormats, resultFormats)
}

func (b *backend) Open(
	ctx context.Context, portal, name string, params [][]byte, paramFormats, resultFormats []int16,
) error {
	b.ran = true
	return b.MirrorSession.Open(ctx, portal, name, params, paramFormats, resultFormats)
}

func (b *backend) Fetch(ctx context.Context, portal string, limit int64) (result.Rows, error) {
	b.ran = true
	return b.MirrorSession.Fetch(ctx, portal, limit)
}

// notice is sent to the client before the statement's end.
func (b *backend) notice(n *sqlerr.Error) { b.notices = append(b.notices, n) }

func (b *backend) Notices() []*sqlerr.Error {
	out := append(b.MirrorSession.Notices(), b.notices...)
	b.notices = nil
	return out
}

// meant is a text in the spelling of standard_conforming_strings = on, which is what we read.
func (b *backend) meant(sql string) string {
	if strings.Contains(sql, `\`) && b.Status()["standard_conforming_strings"] == "off" {
		return parse.Conforming(sql)
	}
	return sql
}

// run runs a statement of ours that returns no rows and changes no setting, in the client's transaction.
func (b *backend) run(ctx context.Context, sql string) error {
	defer func(ran bool) { b.ran = ran }(b.ran)
	name, _, _, err := b.Prepare(ctx, sql, nil)
	if err != nil {
		return unplaced(err)
	}
	defer b.Deallocate(name)
	return b.runPrepared(ctx, name, nil, nil)
}

func (b *backend) runPrepared(ctx context.Context, name string, values [][]byte, formats []int16) error {
	rows, err := b.Execute(ctx, name, values, formats, nil)
	if err != nil {
		return unplaced(err)
	}
	return rows.Close()
}

// fieldsOf tells the columns of a statement of ours, which is not run.
func (b *backend) fieldsOf(ctx context.Context, sql string, oids []uint32) ([]result.Field, error) {
	name, _, fields, err := b.Prepare(ctx, sql, oids)
	if err != nil {
		return nil, unplaced(err)
	}
	b.Deallocate(name)
	return fields, nil
}

// unplaced takes a position and a context away that point into a text of ours.
func unplaced(err error) error {
	if err == nil {
		return nil
	}
	e := sqlerr.From(err)
	if e.Position != 0 || e.Where != "" { // others stay the same error, for errors.Is
		e = e.At(0)
		e.Where = ""
	}
	return e
}

// fresh says that no statement of the client's has run in the transaction that is to come.
func (b *backend) fresh() bool { return !b.begun && b.TxStatus() == 'I' }

// writable makes the transaction one that may make temporary tables. A block is that since its BEGIN. Otherwise the
// transaction is begun anew, since one that has looked at something stays READ ONLY.
func (b *backend) writable(ctx context.Context) error {
	if b.TxStatus() != 'I' || b.writing {
		return nil
	}
	if b.local {
		return sqlerr.New(sqlerr.FeatureNotSupported, "temporary tables cannot be changed after SET LOCAL outside a "+
			"transaction block").WithHint("Begin a transaction block first.")
	}
	if err := b.Sync(ctx); err != nil {
		return err
	}
	b.writing = true
	return b.run(ctx, "SET transaction_read_only = off")
}

// bounded runs something that writes temporary tables, and ends it when they have more than limit bytes.
func (b *backend) bounded(ctx context.Context, limit int64, do func(context.Context) error) error {
	schema, err := b.Query(ctx,
		"SELECT nspname FROM pg_catalog.pg_namespace WHERE oid = pg_catalog.pg_my_temp_schema()")
	if err != nil {
		return err
	}
	name := ""
	if len(schema) > 0 {
		name = text(schema[0][0])
	}
	_, before, err := b.TemporarySize(name)
	if err != nil {
		return err
	}
	exceeded := func() bool {
		own, all, err := b.TemporarySize(name)
		if name == "" { // the session has had none, so that its schema is not known
			own = all - before
		}
		return err == nil && own > limit
	}
	tooLarge := sqlerr.New("53400", "temporary tables of this session exceed %d MB", limit>>20).
		WithHint("DROP those that are not needed, or leave out rows and columns.")
	running, end := context.WithCancelCause(ctx)
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		tick := time.NewTicker(200 * time.Millisecond)
		defer tick.Stop()
		for {
			select {
			case <-running.Done():
				return
			case <-tick.C:
			}
			if exceeded() {
				end(tooLarge)
			}
		}
	}()
	err = do(running)
	if err != nil && errors.Is(context.Cause(running), tooLarge) || err == nil && exceeded() {
		err = tooLarge
	}
	end(nil)
	<-watched
	return err
}

//go:embed misread.sql
var misreadSQL string

// misread refuses what the mirror has answered if that came from one of the primary's tables, which have no rows
// there. Statements that name such a table never get so far; the body of a function may read one, as may a prepared
// statement whose view was replaced since.
func (b *backend) misread(ctx context.Context) error {
	found, err := b.Query(ctx, misreadSQL)
	if err != nil || len(found) == 0 {
		return err
	}
	// PostgreSQL counts on over transactions that follow each other quickly. 14 lacks the function, and the error does
	// no harm: the transaction fails anyway.
	_, _ = b.Query(ctx, "SELECT pg_catalog.pg_stat_force_next_flush()")
	return sqlerr.New(sqlerr.FeatureNotSupported, "table \"%s\" was read without its rows", text(found[0][0])).
		WithDetail("A function reads it, or a view that was made after the statement was prepared.").
		WithHint("Prepare the statement again, or write the function's query itself.")
}

// reading are the first words of the tags of statements that read tables. There is none yet where a portal stops
// before its end.
var reading = []string{"", "SELECT", "INSERT", "UPDATE", "DELETE", "MERGE", "FETCH", "MOVE", "COPY"}

// answered are rows of the mirror's, which end with an error if they were misread.
type answered struct {
	result.Rows
	mirror  *backend
	copying bool // rows that nobody may hold up: an error comes after them
	ended   bool
}

// Next gives the next batch, of which no row is given out before the mirror has been asked, but for those of a COPY.
func (a *answered) Next(ctx context.Context) (*result.Batch, error) {
	b, err := a.Rows.Next(ctx)
	if a.ended || err != nil && !errors.Is(err, io.EOF) {
		return b, err
	}
	tag := a.Tag() // is there as soon as the statement has ended, also before its last rows are read
	a.ended = err != nil || tag != ""
	if a.copying && !a.ended {
		return b, nil
	}
	if word, _, _ := strings.Cut(tag, " "); slices.Contains(reading, word) {
		if err := a.mirror.misread(ctx); err != nil {
			return nil, err
		}
	}
	return b, err
}
