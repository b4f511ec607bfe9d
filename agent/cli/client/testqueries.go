package client

import (
	"maps"
	"slices"
	"strings"

	"foreshadow/cluster/textfile"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

// maxQueryBytes leaves room for a migration in a message to the agent.
const maxQueryBytes = 15 << 20

// newStatement is a row of foreshadow.rehearsal_queries.
type newStatement struct {
	Line             *int64  `json:"line"`
	Statement        string  `json:"statement"`
	Verdict          string  `json:"verdict"`
	Cause            *string `json:"cause"`
	Note             *string `json:"note"`
	OrdinaryRows     *int64  `json:"ordinary_rows"`
	OrdinaryRowsRead *int64  `json:"ordinary_rows_read"`
	OrdinaryBuffers  *int64  `json:"ordinary_buffers"`
	BusiestRows      *int64  `json:"busiest_rows"`
	BusiestRowsRead  *int64  `json:"busiest_rows_read"`
	BusiestBuffers   *int64  `json:"busiest_buffers"`
	Fix              *string `json:"fix"`
	FixBytes         *int64  `json:"fix_bytes"`
	FixedRowsRead    *int64  `json:"fixed_rows_read"`
	FixedBuffers     *int64  `json:"fixed_buffers"`
	Dismissal        *string `json:"dismissal"`
}

const queriesSQL = `SELECT line, statement, verdict, cause, note, ordinary_rows, ordinary_rows_read, ordinary_buffers,
  busiest_rows, busiest_rows_read, busiest_buffers, fix, fix_bytes, fixed_rows_read, fixed_buffers, dismissal
  FROM foreshadow.rehearsal_queries WHERE rehearsal = $1 ORDER BY query`

// withQueries returns the test's parameters, including the file of --queries.
func (c testCommand) withQueries() (map[string]string, error) {
	if c.Queries == "" {
		return c.With, nil
	}
	text, err := textfile.Read(c.Queries)
	if err != nil {
		return nil, err
	}
	if len(text) > maxQueryBytes || len(quote.Literal(string(text))) > maxQueryBytes {
		return nil, sqlerr.New(sqlerr.ProgramLimitExceeded, "%s is larger than %s", c.Queries, units.Size(maxQueryBytes)).
			WithHint("Divide the statements among several tests.")
	}
	if strings.ContainsRune(string(text), 0) {
		return nil, sqlerr.New(sqlerr.InvalidParameterValue, "%s is not a text file", c.Queries)
	}

	with := maps.Collect(maps.All(c.With)) // unlike maps.Clone, never nil
	with["queries"] = string(text)
	return with, nil
}

// NewStatements returns the new statements that have a finding or a note, except the one in the diagnosis.
func (r *releaseReport) NewStatements() []releaseStep {
	return slices.DeleteFunc(r.stepsOf(phaseQuery), r.isExplained)
}

// Label returns a new statement's verdict, or "note" for one that passes.
func (s releaseStep) Label() string {
	if value(s.Verdict) == verdictPass {
		return "note"
	}
	return value(s.Verdict)
}

// Lines returns the lines of a step's detail.
func (s releaseStep) Lines() []string { return strings.Split(value(s.Detail), "\n") }

// fixOf returns the SQL in a line of a new statement's detail, or "" if the line is not its fix.
func fixOf(line string) string {
	if sql, found := strings.CutPrefix(line, "fix: "); found {
		return sql
	}
	return ""
}
