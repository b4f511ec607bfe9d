package workload

import (
	"context"
	"hash/crc64"
	"strconv"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/orchestrator/statement"
	"foreshadow/sql/quote"
)

// Call is a statement with fixed parameter values, which can be repeated on another server.
type Call struct {
	Index  int    // in Options.Statements
	Text   string // with the values in place of the parameters; it must not be shown
	sql    string
	values [][]byte
	types  []uint32
}

// Calls returns n calls of each statement that can run.
func Calls(ctx context.Context, o Options, n int) (calls []Call, err error) {
	l, err := open(ctx, o)
	if err != nil {
		return nil, err
	}
	defer l.close()
	for _, i := range l.busiest {
		for seed := range n {
			sql, values, literals := l.recipes[i].SQL, l.recipes[i].values(draw(seed)), map[int]string{}
			for k, v := range values {
				if literals[k+1] = "NULL"; v != nil {
					literals[k+1] = quote.Literal(string(v))
				}
				literals[k+1] += "::" + l.known[l.types[i][k]].name
			}
			calls = append(calls, Call{i, statement.Bind(sql, literals), sql, values, l.types[i]})
		}
	}
	return calls, nil
}

// Checksums runs each call in a transaction that it rolls back, and returns a checksum of each result that ignores the
// order of the rows. The checksum is 0 if the call fails or takes more than 10 seconds.
func Checksums(ctx context.Context, o Options, calls []Call) ([]uint64, error) {
	conn, err := o.Guard.connect(ctx, o.Connect, "foreshadow results")
	if err != nil {
		return nil, err
	}
	defer closeSession(conn)
	sums := make([]uint64, len(calls))
	for i, c := range calls {
		if _, err := conn.Exec(ctx, "ROLLBACK; BEGIN; SET LOCAL statement_timeout = '10s'"); err != nil {
			return nil, err
		}
		sums[i] = checksum(conn.PgConn().ExecParams(ctx, c.sql, c.values, c.types, nil, nil))
	}
	return sums, ctx.Err()
}

func checksum(result *pgconn.ResultReader) (sum uint64) {
	table := crc64.MakeTable(crc64.ECMA)
	for result.NextRow() {
		var row uint64
		for _, v := range result.Values() {
			row = crc64.Update(crc64.Update(row, table, v), table, []byte("\x00"+strconv.FormatBool(v == nil)))
		}
		sum += row
	}
	tag, err := result.Close()
	if err != nil {
		return 0
	}
	return sum + crc64.Checksum([]byte(tag.String()), table)
}
