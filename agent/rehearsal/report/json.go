package report

import (
	"strings"

	"foreshadow/agent/rehearsal/migrations"
)

// JSON is the output of foreshadow test --format json. The manual documents its fields, so they may only be added to.
type JSON struct {
	Rehearsal int64  `json:"rehearsal"`
	Instance  string `json:"instance"`
	Kind      string `json:"kind,omitempty"`
	Verdict   string `json:"verdict"`
	Reason    string `json:"reason"`

	Summary string `json:"summary"`
	Cause   string `json:"cause,omitempty"`
	Next    string `json:"next,omitempty"`
	Caveats string `json:"caveats,omitempty"`

	Findings   []jsonFinding   `json:"findings,omitempty"`
	Checks     []Check         `json:"checks,omitempty"`
	Steps      []jsonStep      `json:"steps"`
	Statements []jsonStatement `json:"statements"`
	Queries    []jsonQuery     `json:"queries,omitempty"`

	SaferMigration *SaferMigration      `json:"safer_migration,omitempty"`
	Tool           string               `json:"tool,omitempty"`
	Skipped        []migrations.Skipped `json:"skipped,omitempty"`
	Assumptions    []string             `json:"assumptions,omitempty"`
}

type jsonFinding struct {
	Check     *string `json:"check"`
	Verdict   string  `json:"verdict"`
	Step      *int    `json:"step"`
	Suspects  []int   `json:"suspects,omitempty"`
	Summary   string  `json:"summary"`
	Cause     *string `json:"cause"`
	Statement string  `json:"statement,omitempty"`
	Next      *string `json:"next"`
	Dismissal *string `json:"dismissal"`
}

type jsonStep struct {
	Phase        string   `json:"phase"`
	Statement    *string  `json:"statement"`
	Lock         *string  `json:"lock"`
	Duration     *float64 `json:"duration_ms"`
	Waited       *float64 `json:"waited_ms"`
	Held         *float64 `json:"held_ms"`
	Blocked      *int64   `json:"blocked"`
	LongestBlock *float64 `json:"longest_block_ms"`
	Rewritten    *int64   `json:"rewritten_bytes"`
	WAL          *int64   `json:"wal_bytes"`
	Verdict      *string  `json:"verdict"`
	Detail       *string  `json:"detail"`
	File         string   `json:"file,omitempty"`
	Line         int      `json:"line,omitempty"`
}

type jsonStatement struct {
	Phase     string   `json:"phase"`
	Statement *string  `json:"statement"`
	Calls     int64    `json:"calls"`
	Errors    int64    `json:"errors"`
	P50       *float64 `json:"p50_ms"`
	P95       *float64 `json:"p95_ms"`
	P99       *float64 `json:"p99_ms"`
	Note      *string  `json:"note"`
}

type jsonQuery struct {
	Line             *int    `json:"line"`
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

func (p *Report) json() JSON {
	out := JSON{Rehearsal: p.ID, Instance: p.Instance, Kind: p.Kind, Verdict: p.Verdict, Reason: p.Reason, Summary: p.Reason,
		Checks: p.Checks, Steps: []jsonStep{}, Statements: []jsonStatement{}, SaferMigration: p.Files.SaferMigration,
		Tool: p.Files.Tool, Skipped: p.Files.Skipped, Assumptions: p.Files.Assumptions}
	if len(p.Findings) > 0 {
		out.Summary = p.Findings[0].Summary
		out.Cause = withPeriod(p.Findings[0].Cause)
		out.Next = p.Findings[0].Next
	}
	for _, n := range p.notes() {
		out.Caveats = strings.TrimSpace(out.Caveats + " " + n.Label + ": " + n.Text)
	}

	for _, f := range p.Findings {
		out.Findings = append(out.Findings, jsonFinding{Check: unlessZero(f.Check), Verdict: f.Verdict, Step: unlessZero(f.Step),
			Suspects: f.Suspects, Summary: f.Summary, Cause: unlessZero(f.Cause), Statement: f.Statement,
			Next: unlessZero(f.Next), Dismissal: unlessZero(f.Dismissal)})
	}
	for _, s := range p.StepRows() {
		out.Steps = append(out.Steps, s.json())
	}
	for _, s := range p.Statements {
		p50, p95, p99 := s.Latencies()
		out.Statements = append(out.Statements, jsonStatement{Phase: s.Phase, Statement: unlessZero(s.Text), Calls: s.Calls,
			Errors: s.Errors, P50: unlessNegative(p50), P95: unlessNegative(p95), P99: unlessNegative(p99), Note: unlessZero(s.Note)})
	}
	for _, q := range p.Queries {
		out.Queries = append(out.Queries, q.json())
	}
	return out
}

func (s Step) json() jsonStep {
	return jsonStep{Phase: s.Phase, Statement: unlessZero(s.Text), Lock: unlessZero(s.Lock),
		Duration: unlessNegative(s.Duration), Waited: unlessNegative(s.Waited), Held: unlessNegative(s.Held),
		Blocked: unlessNegative(s.Blocked), LongestBlock: unlessNegative(s.LongestBlock),
		Rewritten: unlessNegative(s.Rewritten), WAL: unlessNegative(s.WAL), Verdict: unlessZero(s.Verdict),
		Detail: unlessZero(s.Detail), File: s.File, Line: s.Line}
}

func (q Query) json() jsonQuery {
	out := jsonQuery{Line: unlessZero(q.Line), Statement: q.Text, Verdict: q.Verdict, Cause: unlessZero(q.Cause),
		Note: unlessZero(q.Notes.String()), Fix: unlessZero(strings.Join(q.Indexes, "\n")), FixBytes: unlessZero(q.IndexBytes),
		Dismissal: unlessZero(q.Dismissal)}
	out.OrdinaryRows, out.OrdinaryRowsRead, out.OrdinaryBuffers = q.Ordinary.figures()
	out.BusiestRows, out.BusiestRowsRead, out.BusiestBuffers = q.Busiest.figures()
	_, out.FixedRowsRead, out.FixedBuffers = q.Indexed.figures()
	return out
}

func (w *Work) figures() (rows, rowsRead, buffers *int64) {
	if w == nil {
		return nil, nil, nil
	}
	return &w.Rows, &w.RowsRead, &w.Buffers
}

func unlessZero[T comparable](value T) *T {
	var zero T
	if value == zero {
		return nil
	}
	return &value
}

func unlessNegative[T int64 | float64](value T) *T {
	if value < 0 {
		return nil
	}
	return &value
}
