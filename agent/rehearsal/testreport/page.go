package testreport

import (
	"cmp"
	_ "embed" // for go:embed
	"fmt"
	"html/template"
	"io"
	"slices"
	"strings"

	"foreshadow/sql/lexer"
	"foreshadow/sql/units"
)

// A page lists at most this many changed plans, and this many rows of the load.
const (
	maxPlans      = 20
	maxStatements = 30
)

// maxStatementLength is the length to which a page shortens the statements of the load.
const maxStatementLength = 600

//go:embed page.html
var pageText string

var pageTemplate = template.Must(template.New("").Funcs(template.FuncMap{
	"ms": func(ms *float64) string {
		if ms == nil {
			return "–"
		}
		return units.Milliseconds(*ms)
	},
	"text": value[string],
}).Parse(pageText))

// page is the data of page.html.
type page struct {
	*Report
	Title          string
	Headline, Note string // Note has the rest of a reason without a cause

	Chart      *timelineChart
	NoTimeline string // why there is no chart; empty if this kind of test never has one

	Plans      []planChange
	PlansNotes []string

	Others    []Step // the statements with a finding or a note, other than that of the diagnosis
	Remarks   []string
	Slowest   []Statement
	ShowSteps bool // unfolded, because they are the main result
}

// planChange is a statement of the load whose plan has changed, or that runs only after the change.
type planChange struct {
	Statement, Note string
	Before, After   string
	NoBefore        string // why Before is empty
}

// HTML returns the contents of the report's web page, which need the console's style sheet.
func (r *Report) HTML() (template.HTML, error) {
	var text strings.Builder
	err := pageTemplate.ExecuteTemplate(&text, "main", r.page())
	return template.HTML(text.String()), err
}

// WriteHTML writes the report's web page as a document that needs no other file.
func (r *Report) WriteHTML(out io.Writer, styleSheet string) error {
	return pageTemplate.ExecuteTemplate(out, "document", struct {
		Page  page
		Style template.CSS
	}{r.page(), template.CSS(styleSheet)})
}

var subjects = map[string]string{kindRelease: "Release test", "upgrade": "Upgrade test", "settings": "Settings test",
	kindLoad: "Load test", "drill": "Drill"}

func (r *Report) page() page {
	r.explain()
	p := page{Report: r, Chart: r.chart(), Slowest: r.slowestStatements()}
	p.Title = cmp.Or(subjects[r.Kind], "Test")
	if r.Rehearsal > 0 {
		p.Title += fmt.Sprint(" ", r.Rehearsal)
	}
	p.Headline, p.Note = r.headline()

	switch {
	case p.Chart != nil || r.Kind == "":
	case r.Kind == kindRelease:
		p.NoTimeline = "No timeline was recorded. It needs a migration, and an agent of release 0.4.0 or later."
	case r.Kind == kindLoad:
		p.NoTimeline = "No timeline was recorded. It needs a run at one load factor, and an agent of release 0.4.0 or later."
	default:
		p.NoTimeline = "Only migrations and load tests have a timeline."
		p.ShowSteps = true
	}

	p.Plans, p.PlansNotes = r.planChanges()
	p.Others = slices.Concat(r.MainFindings(), r.NewStatements())
	for _, s := range r.Details() {
		if s.Detail != nil {
			p.Remarks = append(p.Remarks, *s.Detail)
		}
	}
	return p
}

// headline returns the first clause of the reason, and the rest unless the diagnosis has it.
func (r *Report) headline() (headline, note string) {
	switch {
	case r.Reason == "":
		return "the reason is not shown", "Only approvers and the login that ran the test can see its reason and statements."
	case r.Kind == "" && r.Verdict != Pass:
		return "the test ended with an error", r.Reason
	}
	headline, rest, _ := strings.Cut(r.Summary, "; ")
	if rest != "" {
		rest += ". "
	}
	if len(r.Notes()) == 0 {
		rest += r.Caveats
	}
	for _, clause := range r.MainAssumptions() {
		rest += " Assumed: " + clause + "."
	}
	return headline, strings.TrimSpace(rest)
}

// planChanges pairs the plans before and after the change by the texts of their statements. The notes say what is missing.
func (r *Report) planChanges() (changes []planChange, notes []string) {
	before := map[string][]string{} // the distinct plans of each text
	var after []Statement
	for _, s := range r.Statements {
		text := value(s.Statement)
		if s.Phase == phaseBefore && !slices.Contains(before[text], value(s.Plan)) {
			before[text] = append(before[text], value(s.Plan))
		} else if s.Phase == phaseAfter && s.Calls > 0 {
			after = append(after, s)
		}
	}
	if len(after) == 0 {
		return nil, nil
	}

	var planned int
	for _, s := range after {
		if s.Plan == nil {
			continue
		}
		planned++
		c := planChange{Statement: s.Name(), Note: value(s.Note), After: *s.Plan}
		switch plans := before[value(s.Statement)]; {
		case len(plans) == 0:
			c.NoBefore = "The statement did not run before the change."
		case !strings.Contains(c.Note, notePlanChanged):
			continue
		case len(plans) > 1:
			c.NoBefore = "Several statements have this text, with different plans."
		default:
			c.Before = plans[0]
		}
		changes = append(changes, c)
	}

	// The note of a statement with a finding begins with that finding.
	rank := func(c planChange) int {
		if strings.HasPrefix(c.Note, notePlanChanged) {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(changes, func(a, b planChange) int { return rank(a) - rank(b) })

	switch {
	case planned == 0:
		notes = append(notes, "No plan is available. Plans are visible only with the privileges of pg_read_all_stats.")
	case len(changes) == 0:
		notes = append(notes, fmt.Sprintf("The change has affected no plan. Statements with a plan: %d of %d.", planned, len(after)))
	case len(changes) > maxPlans:
		notes = append(notes, fmt.Sprintf("Plans omitted: %d. See foreshadow.rehearsal_statements.", len(changes)-maxPlans))
	}
	return changes[:min(len(changes), maxPlans)], notes
}

// Name returns the shortened text of a statement of the load.
func (s Statement) Name() string {
	return cmp.Or(lexer.Fold(value(s.Statement), maxStatementLength), "(text not shown)")
}

// slowestStatements returns the rows of the load with the highest latency, after those with errors.
func (r *Report) slowestStatements() []Statement {
	rows := slices.Clone(r.Statements)
	for i, s := range rows {
		if isTotal := r.Kind == kindLoad && s.Statement == nil && (i == 0 || rows[i-1].Phase != s.Phase); isTotal {
			rows[i].Statement = new("(all statements)")
		}
	}

	slices.SortStableFunc(rows, func(a, b Statement) int {
		return cmp.Or(cmp.Compare(min(b.Errors, 1), min(a.Errors, 1)), cmp.Compare(value(b.P95), value(a.P95)))
	})
	return rows[:min(len(rows), maxStatements)]
}
