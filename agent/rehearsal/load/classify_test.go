package load

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/dismiss"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/forecast"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/statement"
)

var classifiedAt = time.Date(2027, 3, 1, 12, 0, 0, 0, time.UTC)

func hoursAgo(hours int) time.Time { return classifiedAt.Add(-time.Duration(hours) * time.Hour) }

func calledOnce(text string, rows float64, hours int) forecast.RoleUsage {
	at := hoursAgo(hours)
	return forecast.RoleUsage{Role: "app", Fingerprint: text, Text: text, Calls: 1, Rows: rows, Ms: 10, FirstCall: at,
		LastCall: at, Readings: 1, Runs: []time.Time{at}, LongestGap: 10 * time.Second, Silence: classifiedAt.Sub(at)}
}

func calledOften(text string, from, until int) forecast.RoleUsage {
	u := calledOnce(text, 5000, until)
	u.Calls = 5000
	u.Readings = 300
	u.FirstCall = hoursAgo(from)
	return u
}

func beforeAgent(u forecast.RoleUsage) forecast.RoleUsage {
	u.PredatesAgent = true
	u.Readings = 0
	u.Runs = nil
	return u
}

func changeOfPosts(kind, column string, hours int) []forecast.SchemaEvent {
	return []forecast.SchemaEvent{{Relation: "public.posts", Kind: kind, Object: column, At: hoursAgo(hours)}}
}

const (
	oldRead    = "SELECT title FROM posts WHERE id = $1"
	newRead    = "SELECT heading FROM posts WHERE id = $1"
	fillColumn = "UPDATE posts SET heading = title"
	purgePosts = "DELETE FROM posts WHERE created < $1"
	seedPosts  = "INSERT INTO posts SELECT g FROM generate_series($1, $2) g"
	setVersion = "UPDATE alembic_version SET version_num = $1"
)

func TestClassify(t *testing.T) {
	t.Parallel()
	type usage = []forecast.RoleUsage
	added := changeOfPosts("add_column", "heading", 5)
	atNight := calledOften(oldRead, 12, 5)
	atNight.Silence = 0
	monthly := calledOften(oldRead, 1000, 5)
	monthly.LongestGap = 720 * time.Hour
	batches := calledOften("UPDATE posts SET heading = title WHERE id BETWEEN $1 AND $2", 4, 3)
	batches.Rows = 5e6
	recurring := batches
	recurring.Runs = []time.Time{hoursAgo(4), hoursAgo(3)}

	for name, c := range map[string]struct {
		usage   usage
		changes []forecast.SchemaEvent
		want    class // of the first statement
	}{
		"history table":          {usage{calledOnce(setVersion, 1, 5)}, nil, toolQuery},
		"lock table":             {usage{calledOften("update knex_migrations_lock set is_locked = $1", 5, 0)}, nil, toolQuery},
		"application migrations": {usage{calledOnce("SELECT * FROM migrations WHERE bird = $1", 1, 5)}, nil, current},
		"catalog":                {usage{calledOnce("SELECT 1 FROM pg_roles, information_schema.tables", 1, 5)}, nil, catalogQuery},
		"pg_dump":                {usage{calledOnce("SELECT pg_catalog.pg_get_viewdef($1)", 1, 5)}, nil, catalogQuery},
		"catalog and table":      {usage{calledOnce("SELECT 1 FROM pg_catalog.pg_locks, posts", 1, 5)}, nil, current},
		"table with prefix pg_":  {usage{calledOnce("SELECT * FROM pg_search_documents", 1, 5)}, nil, current},
		"sequence in a dump":     {usage{calledOnce("SELECT last_value, is_called FROM public.orders_id_seq", 1, 5)}, nil, catalogQuery},
		"dump with inserts":      {usage{calledOnce("DECLARE _pg_dump_cursor CURSOR FOR SELECT id FROM ONLY public.t", 1, 5)}, nil, catalogQuery},
		"administration":         {usage{calledOnce("select pg_stat_statements_reset()", 1, 5)}, nil, catalogQuery},
		"notification":           {usage{calledOnce("SELECT pg_notify($1, $2)", 1, 5)}, nil, current},
		"function":               {usage{calledOnce("SELECT checkout($1)", 1, 5)}, nil, current},
		"unknown text":           {usage{calledOnce("", 1, 5)}, nil, current},

		"import":                  {usage{calledOnce(seedPosts, 500, 0)}, nil, bulkImport},
		"import before the agent": {usage{beforeAgent(calledOnce(seedPosts, 1e6, 5))}, nil, bulkImport},
		"backfill":                {usage{calledOnce(fillColumn, 20, 5)}, added, backfill},
		"backfill in batches":     {usage{batches}, added, backfill},
		"recurring batches":       {usage{recurring}, added, current},
		"data migration":          {usage{calledOnce(purgePosts, 900, 5), calledOnce(setVersion, 1, 5)}, nil, backfill},
		"cleanup without rows":    {usage{calledOnce(purgePosts, 0, 5), calledOnce(setVersion, 1, 5)}, nil, backfill},
		"delete of one row":       {usage{calledOnce(purgePosts, 1, 5), calledOnce(setVersion, 1, 5)}, nil, current},
		"purge without rows":      {usage{calledOnce(purgePosts, 0, 4), calledOnce(setVersion, 1, 5)}, nil, current},
		"first monthly insert":    {usage{calledOnce("INSERT INTO posts (id) SELECT unnest($1)", 5000, 4)}, nil, occasional},
		"first run of a purge":    {usage{calledOnce(purgePosts, 900, 4), calledOnce(setVersion, 1, 5)}, added, occasional},
		"purge before the agent":  {usage{beforeAgent(calledOnce(purgePosts, 900, 5))}, added, occasional},
		"new update of few rows":  {usage{calledOnce("UPDATE posts SET heading = $1 WHERE blog = $2", 3, 5)}, added, current},
		"new update by key":       {usage{calledOnce("UPDATE posts SET heading = $1 WHERE id = $2", 1, 5)}, added, current},
		"new insert":              {usage{calledOnce("INSERT INTO posts VALUES ($1)", 1, 5), calledOnce(setVersion, 1, 5)}, nil, current},

		"truncated bulk insert":    {usage{calledOnce("insert into posts values ($1), ( ...", 500, 4)}, nil, occasional},
		"truncated write of a row": {usage{calledOnce("UPDATE posts SET heading = $1 ...", 1, 4)}, nil, current},
		"truncated read":           {usage{calledOnce("SELECT * FROM posts WHERE id IN ($1, ...", 500, 4)}, nil, current},

		"stopped at a schema change": {usage{calledOften(oldRead, 9, 5)}, added, retired},
		"replaced without one":       {usage{calledOften(oldRead, 9, 5), calledOften(newRead, 5, 0)}, nil, retired},
		"replaced twice": {usage{calledOften(oldRead, 9, 5), calledOften(newRead, 5, 2),
			calledOften("SELECT id FROM posts", 2, 0)}, nil, retired},
		"stopped after weeks":          {usage{calledOften(oldRead, 900, 50)}, added, retired},
		"stopped without a deployment": {usage{calledOften(oldRead, 900, 50)}, nil, current},
		"still called":                 {usage{calledOften(oldRead, 9, 0), calledOften(newRead, 5, 0)}, added, current},
		"quiet at night":               {usage{atNight}, added, current},
		"monthly job":                  {usage{monthly}, added, current},
		"first run of a long job":      {usage{calledOften(oldRead, 50, 49), calledOften(newRead, 49, 47)}, added, current},
		"rare report":                  {usage{calledOnce(oldRead, 900, 5)}, added, current},
	} {
		if got := classify(c.usage, c.changes, classifiedAt)[0].class; got != c.want {
			t.Errorf("%s: class = %q, want %q", name, got, c.want)
		}
	}
}

// fixedLoad forecasts one call per second of each statement.
type fixedLoad []forecast.RoleUsage

func (f fixedLoad) PredictedState(context.Context, time.Time) (s forecast.PredictedState, _ error) {
	one := forecast.Quantiles{P50: 1}
	for _, u := range f {
		s.AnticipatedQueryLoad = append(s.AnticipatedQueryLoad,
			forecast.QueryLoad{Fingerprint: u.Fingerprint, Query: u.Text, At: classifiedAt, CallsPerSec: one, MsPerSec: one})
	}
	return s, nil
}

// projectUsage projects statements, of which the first forecastCount have a forecast.
func projectUsage(t *testing.T, forecastCount int, dismiss string, usage ...forecast.RoleUsage) *Projection {
	t.Helper()
	o, err := ReadOptions(map[string]string{"dismiss": dismiss})
	if err != nil {
		t.Fatal(err)
	}
	r := &rehearsal.Runner{Options: rehearsal.Options{Now: func() time.Time { return classifiedAt }}}
	source := rehearsal.Source{Predictor: fixedLoad(usage[:forecastCount]), Usage: func() []forecast.RoleUsage { return usage },
		SchemaChanges: func(context.Context) (time.Time, []forecast.SchemaEvent, error) {
			return time.Time{}, changeOfPosts("drop_column", "title", 5), nil
		}}
	p, err := Project(t.Context(), r, source, classifiedAt, o, true)
	if err != nil {
		t.Fatal(err)
	}
	p.AddRare()
	return p
}

func TestOneTimeWritesHaveNoWeightWhateverIsForecast(t *testing.T) {
	t.Parallel()
	for forecastCount := range 4 {
		p := projectUsage(t, forecastCount, "", calledOften(newRead, 9, 0), calledOnce(seedPosts, 1e6, 1),
			calledOnce(purgePosts, 900, 1))
		got := slices.IndexFunc(p.Statements, func(s workload.Statement) bool { return s.Text == purgePosts })
		if len(p.Statements) != 2 || got < 0 || p.baseline(got).TimeShare > 1e-6 || p.Statements[got].Rate > 0 {
			t.Errorf("with %d forecasts, the load is %+v, want the read, and the purge without weight", forecastCount, p.Statements)
		}
		if got, want := p.Remarks().String(), "left out imports (1), such as INSERT on posts"; got != want {
			t.Errorf("omissions = %q, want %q", got, want)
		}
	}
}

func TestStatementIsIdentifiedAndDismissed(t *testing.T) {
	t.Parallel()
	second := calledOften(newRead, 9, 0)
	second.Role = "web"
	p := projectUsage(t, 1, "", calledOnce(newRead, 1, 2), second)
	id, remark := p.Identify(0)
	if want := " (statement a46492f2872f, calls: 5001, last call: 2027-03-01 12:00 UTC)"; remark != want {
		t.Errorf("remark = %q, want %q", remark, want)
	}
	if got := p.Statements[0].Roles; !slices.Equal(got, []string{"web", "app"}) {
		t.Errorf("roles = %v, want web and app", got)
	}

	if p := projectUsage(t, 1, "# removed\r\n"+id+" # in 2.0\r\n", second); len(p.Statements) > 0 {
		t.Errorf("load = %+v, want none", p.Statements)
	}
	if _, err := dismiss.Parse(id + "\nSELECT 1"); err == nil || !strings.Contains(sqlerr.From(err).Hint, "line 2") {
		t.Errorf("error = %v, want a hint that names line 2", err)
	}
}

func TestInvalidStatementIsObsoleteUnlessCalledSinceTheChange(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		hours int
		code  string
		want  bool
	}{{6, "42703", true}, {4, "42703", false}, {6, "42501", false}} {
		p := projectUsage(t, 0, "", calledOnce(oldRead, 1, c.hours))
		if got := p.OmitIfObsolete(workload.Skipped{Rejected: &pgconn.PgError{Code: c.code}}); got != c.want {
			t.Errorf("SQLSTATE %s, called %d hours ago: obsolete = %v, want %v", c.code, c.hours, got, c.want)
		}
	}
}

func TestOnlyStatementsCalledSinceTheStartCountAsUnread(t *testing.T) {
	t.Parallel()
	unread := calledOnce("", 1, 1)
	unread.Fingerprint = "1"
	old := beforeAgent(unread)
	old.Fingerprint = "2"

	p := projectUsage(t, 1, "", calledOften(newRead, 9, 0), unread, old)
	if p.Textless != 2 || p.Unread != 1 {
		t.Errorf("%d statements have no text and %d are unread, want 2 and 1", p.Textless, p.Unread)
	}
}

func TestTruncationMarkDoesNotChangeTheIdentifier(t *testing.T) {
	t.Parallel()
	const firstPart = "INSERT INTO events VALUES ($1), ($2), ("
	usage := []forecast.RoleUsage{calledOnce(firstPart+statement.TruncationMark, 1, 1)}
	if got, want := classify(usage, nil, classifiedAt)[0].id(), dismiss.ID(firstPart); got != want {
		t.Errorf("identifier = %s, want %s", got, want)
	}
}
