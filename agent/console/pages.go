package console

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"foreshadow/sql/sqlerr"
)

// page is a template and the function that reads its data. Without a function, the data is the view, through which the
// template runs its queries. If the function fails, the error page is shown instead.
type page struct {
	template string
	data     func(v *view) (any, error)
}

// pages maps routes to the pages that show data.
var pages = map[string]page{
	"GET /db/{database}/":                 {"overview", nil},
	"GET /db/{database}/tables":           {"tables", nil},
	"GET /db/{database}/series":           {"series", nil},
	"GET /db/{database}/chart":            {"chart", chartPage},
	"GET /db/{database}/requests":         {"requests", nil},
	"GET /db/{database}/requests/{id}":    {"request", requestPage},
	"GET /db/{database}/instances":        {"instances", nil},
	"GET /db/{database}/instances/{name}": {"instance", instancePage},
	"GET /db/{database}/tests/{id}":       {"test", testPage},
	"GET /db/{database}/risk":             {"risk", riskPage},
	"POST /db/{database}/risk":            {"risk", riskPage},
	"GET /db/{database}/audit":            {"audit", nil},
	"GET /db/{database}/fleet":            {"fleet", nil},
}

// view is the context of one page.
type view struct {
	*reader
	request  *http.Request
	Database string
	Now      time.Time
	Subject  answer // the row that a detail page describes
	Script   string // the script that the risk page assesses
}

// field returns a request parameter, truncated to a reasonable length for a name.
func (v *view) field(name string) string {
	return truncate(500, strings.ToValidUTF8(v.request.FormValue(name), "�"))
}

// perPage is the number of rows per list page. Queries fetch one more to detect a next page.
const perPage = 50

// list is one page of a long result.
type list struct {
	answer
	Find         string
	From         int    // offset of the first row
	URL          string // of the list, without parameters
	Before, Next string // URLs of the adjacent pages, or ""
}

// List runs a list query, whose parameters are the search text and the offset.
func (v *view) List(query, address string) list {
	l := list{URL: pageURL(v.Database, address), Find: v.field("find")}
	l.From, _ = strconv.Atoi(v.field("from"))
	l.From = min(max(0, l.From), 1e9)
	l.answer = v.Read(query, l.Find, l.From)
	if len(l.Rows) > perPage {
		l.Rows, l.Next = l.Rows[:perPage], pageURL(v.Database, address, "find", l.Find, "from", strconv.Itoa(l.From+perPage))
	}
	if l.From > 0 {
		l.Before = pageURL(v.Database, address, "find", l.Find, "from", strconv.Itoa(max(0, l.From-perPage)))
	}
	return l
}

// Empty reports whether the unfiltered list has no rows.
func (l list) Empty() bool { return len(l.Rows) == 0 && l.Find == "" && l.From == 0 && l.Error == nil }

// Where returns the rows in which a column is set, or those in which it is NULL.
func (a answer) Where(column string, set bool) []row {
	return slices.DeleteFunc(slices.Clone(a.Rows), func(r row) bool { return (r[column] != "") != set })
}

// Chart returns the chart for a row of foreshadow.findings, or nil if there is none.
func (v *view) Chart(finding row) *chartData {
	defer func(kept []*sqlerr.Error) { v.notices = kept }(v.notices) // what the list of series omits is not on this page
	c, err := v.chart(cmp.Or(seriesOf(finding["kind"], finding["object"]), finding["series"]), finding["p50"])
	if err == nil {
		c.plot()
	}
	return c
}

// one runs the query for a detail page and fails if there is no row.
func (v *view) one(query, what string, key any) (answer, error) {
	found := v.Read(query, key)
	if found.Error != nil {
		return found, found.Error
	}
	if len(found.Rows) == 0 {
		return found, sqlerr.New(sqlerr.UndefinedObject, "there is no such %s", what)
	}
	return found, nil
}

func requestPage(v *view) (any, error) {
	id, err := strconv.Atoi(v.request.PathValue("id"))
	if err != nil {
		return nil, sqlerr.New(sqlerr.UndefinedObject, "there is no such request")
	}
	v.Subject, err = v.one("request", "request", id)
	return v, err
}

func instancePage(v *view) (_ any, err error) {
	v.Subject, err = v.one("instance", "instance", v.request.PathValue("name"))
	return v, err
}

const maxScriptBytes = 30 << 10

func riskPage(v *view) (any, error) {
	if err := v.request.ParseForm(); err != nil || len(v.request.PostForm.Get("ddl")) > maxScriptBytes {
		return nil, sqlerr.New(sqlerr.InvalidParameterValue, "a script can have at most %d kB here", maxScriptBytes>>10).
			WithHint("Use EXPLAIN RISK in psql for longer scripts.")
	}
	if script := v.request.PostForm.Get("ddl"); strings.TrimSpace(script) != "" { // only a POST request has this form
		v.Script = strings.ReplaceAll(script, "\r\n", "\n")
	}
	return v, nil
}
