package dump

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/sql/sqlerr"
)

// chunkSize is the amount of rows that one session loads at once. The chunks of a table overlap in its file, so a larger one
// would disturb the order of the rows more.
const chunkSize = 1 << 20

// copyReader reads the rows of one COPY statement.
type copyReader struct {
	dump    *Dump
	pending []byte
	err     error // io.EOF after the end marker
}

// nextChunk returns whole rows. It sets c.err if there are no more.
func (c *copyReader) nextChunk() (chunk []byte) {
	for lineStart := 0; c.err == nil && lineStart < chunkSize; {
		part, err := c.dump.ReadSlice('\n')
		chunk = append(chunk, part...)
		switch {
		case errors.Is(err, bufio.ErrBufferFull):
			continue
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			c.err = c.dump.truncated()
		case err != nil:
			c.err = err
		case string(bytes.TrimRight(chunk[lineStart:], "\r\n")) == `\.`:
			c.err = io.EOF
		}

		if c.err != nil {
			return chunk[:lineStart]
		}
		if c.dump.hasCRLF && bytes.HasSuffix(chunk, []byte("\r\n")) {
			chunk = append(chunk[:len(chunk)-2], '\n')
		}
		lineStart = len(chunk)
	}
	return chunk
}

func (c *copyReader) Read(buffer []byte) (int, error) {
	if len(c.pending) == 0 {
		c.pending = c.nextChunk()
	}
	if len(c.pending) == 0 {
		return 0, c.err
	}
	n := copy(buffer, c.pending)
	c.pending = c.pending[n:]
	return n, nil
}

// copyRows runs a COPY statement on the rows that follow it in the dump.
func (r *restorer) copyRows(ctx context.Context, sql string) error {
	rows := &copyReader{dump: r.dump}
	isDivisible, err := r.mayDivideRows(ctx, sql)
	if err != nil {
		return err
	}

	// The first chunk shows whether the statement is valid. That need not be known if the table has no other.
	var first io.Reader = rows
	if isDivisible {
		chunk := rows.nextChunk()
		if errors.Is(rows.err, io.EOF) {
			return r.startLoad(ctx, chunk, sql)
		}
		first = bytes.NewReader(chunk)
	}
	err = r.load(ctx, r.conn, first, sql)
	if pg, ok := errors.AsType[*pgconn.PgError](err); ok && pg.Code == sqlerr.QueryCanceled { // the reader has failed
		return cmp.Or(rows.err, err)
	}
	if isMissingRelation(err) { // the restore may continue after the rows
		if _, err := io.Copy(io.Discard, rows); err != nil {
			return err
		}
	}
	if err != nil {
		return err
	}

	for rows.err == nil {
		if err := r.startLoad(ctx, rows.nextChunk(), sql); err != nil {
			return err
		}
	}
	if errors.Is(rows.err, io.EOF) {
		return nil
	}
	return rows.err
}

// startLoad gives a chunk to a worker. An error can be that of an earlier chunk.
func (r *restorer) startLoad(ctx context.Context, chunk []byte, sql string) error {
	r.workers.start(ctx, sql, func(conn *pgx.Conn) error { return r.load(ctx, conn, bytes.NewReader(chunk), sql) })
	r.printRows()
	if r.workers.haveFailed() {
		return r.awaitWorkers(ctx)
	}
	return nil
}

func (r *restorer) load(ctx context.Context, conn *pgx.Conn, rows io.Reader, sql string) error {
	tag, err := conn.PgConn().CopyFrom(ctx, rows, sql)
	r.rows.Add(tag.RowsAffected())
	return err
}

// mayDivideRows reports whether the rows of a COPY statement may be loaded in any order. In a complete dump they may, because
// foreign keys and triggers follow all rows.
func (r *restorer) mayDivideRows(ctx context.Context, sql string) (bool, error) {
	if !r.mayUseWorkers() || !strings.HasSuffix(sql, " FROM stdin;") {
		return false, r.awaitWorkers(ctx)
	}
	if r.hasTriggers == nil {
		if err := r.awaitWorkers(ctx); err != nil {
			return false, err
		}
		const triggersSQL = "SELECT EXISTS (SELECT FROM pg_catalog.pg_trigger)"
		if err := r.conn.QueryRow(ctx, triggersSQL).Scan(&r.hasTriggers); err != nil {
			return false, fmt.Errorf("look for triggers: %w", err)
		}
	}
	return !*r.hasTriggers, nil
}

func (r *restorer) printRows() {
	r.progress.Print(fmt.Sprintf("restoring: %d rows so far", r.rows.Load()))
}
