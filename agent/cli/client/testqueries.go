package client

import (
	"errors"
	"maps"
	"strings"

	"foreshadow/cluster/textfile"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

// maxQueryBytes leaves room for a migration in a message to the agent.
const maxQueryBytes = 15 << 20

const queriesSQL = `SELECT line, statement, verdict, cause, note, ordinary_rows, ordinary_rows_read, ordinary_buffers,
  busiest_rows, busiest_rows_read, busiest_buffers, fix, fix_bytes, fixed_rows_read, fixed_buffers, dismissal
  FROM foreshadow.rehearsal_queries WHERE rehearsal = $1 ORDER BY query`

// withQueries returns the test's parameters, including the file of --queries.
func (c testCommand) withQueries() (map[string]string, error) {
	if c.Queries == "" {
		return c.With, nil
	}
	text, err := textfile.ReadAtMost(c.Queries, maxQueryBytes)
	if errors.Is(err, textfile.ErrTooLarge) || len(quote.Literal(string(text))) > maxQueryBytes {
		return nil, sqlerr.New(sqlerr.ProgramLimitExceeded, "%s is larger than %s", c.Queries, units.Size(maxQueryBytes)).
			WithHint("Divide the statements among several tests.")
	}
	if err != nil {
		return nil, err
	}
	if strings.ContainsRune(string(text), 0) {
		return nil, sqlerr.New(sqlerr.InvalidParameterValue, "%s is not a text file", c.Queries)
	}

	with := maps.Collect(maps.All(c.With)) // unlike maps.Clone, never nil
	with["queries"] = string(text)
	return with, nil
}
