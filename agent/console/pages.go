package console

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"foreshadow/sql/sqlerr"
)

// pages maps routes to the pages that show data.
var pages = map[string]page{
	"GET /db/{database}/":                 limitsPage,
	"GET /db/{database}/tables":           listPage("tables"),
	"GET /db/{database}/series":           listPage("series"),
	"GET /db/{database}/chart":            chartPage,
	"GET /db/{database}/requests":         requestsPage,
	"GET /db/{database}/requests/{id}":    requestPage,
	"GET /db/{database}/instances":        instancesPage,
	"GET /db/{database}/instances/{name}": instancePage,
	"GET /db/{database}/risk":             riskPage,
	"POST /db/{database}/risk":            riskPage,
	"GET /db/{database}/audit":            auditPage,
}

type view struct {
	*reader
	request  *http.Request
	database string
	now      time.Time
}

// field returns a request parameter, truncated to a reasonable length for a name.
func (v *view) field(name string) string {
	return truncate(strings.ToValidUTF8(v.request.FormValue(name), "�"), 500)
}

// perPage is the number of rows per list page. Queries fetch one more to detect a next page.
const perPage = 50

// list is one page of a long result.
type list struct {
	answer
	Database, Page, Find string
	From                 int // offset of the first row
	Now                  time.Time
}

// list runs a list query, whose parameters are the search text and the offset.
func (v *view) list(query, address string) list {
	l := list{Database: v.database, Page: address, Find: v.field("find"), Now: v.now}
	l.From, _ = strconv.Atoi(v.field("from"))
	l.From = min(max(0, l.From), 1e9)
	l.answer = v.read(query, l.Find, l.From)
	return l
}

// Lines returns the rows to show.
func (l list) Lines() []row { return l.Rows[:min(len(l.Rows), perPage)] }

// Next returns the URL of the next page, or "".
func (l list) Next() string {
	if len(l.Rows) <= perPage {
		return ""
	}
	return l.part(l.From + perPage)
}

// Before returns the URL of the previous page, or "".
func (l list) Before() string {
	if l.From == 0 {
		return ""
	}
	return l.part(max(0, l.From-perPage))
}

func (l list) part(from int) string {
	if from == 0 {
		return pageURL(l.Database, l.Page, "find", l.Find)
	}
	return pageURL(l.Database, l.Page, "find", l.Find, "from", strconv.Itoa(from))
}

// Empty reports whether the unfiltered list has no rows.
func (l list) Empty() bool { return len(l.Rows) == 0 && l.Find == "" && l.From == 0 && l.Error == nil }

func listPage(name string) page {
	return func(v *view) (string, any, error) { return name, v.list(name, name), nil }
}

func limitsPage(v *view) (string, any, error) {
	limits := v.list("limits", "")
	all := limits.Lines()
	undated := slices.IndexFunc(all, func(r row) bool { return r["p10"] == "" })
	if undated < 0 {
		undated = len(all)
	}
	return "limits", struct {
		Limits           list
		Dated, Undated   []row
		Unjudged         string
		Waiting, Capture answer
	}{limits, all[:undated], all[undated:], limits.First()["unjudged"], v.read("waiting"), v.read("capture", v.database)}, nil
}

func requestsPage(v *view) (string, any, error) {
	return "requests", v.list("requests", "requests"), nil
}

func auditPage(v *view) (string, any, error) {
	return "audit", struct {
		Log       list
		Snapshots answer
	}{v.list("audit", "audit"), v.read("snapshots")}, nil
}

func requestPage(v *view) (string, any, error) {
	id, err := strconv.Atoi(v.request.PathValue("id"))
	if err != nil {
		return "", nil, sqlerr.New(sqlerr.UndefinedObject, "there is no such request")
	}
	found, err := v.one("request", "request", id)
	if err != nil {
		return "", nil, err
	}
	return "request", struct {
		Database           string
		Request, Approvals answer
	}{v.database, found, v.read("approvals", id)}, nil
}

// one runs the query for a detail page and fails if there is no row.
func (v *view) one(query, what string, key any) (answer, error) {
	found := v.read(query, key)
	if found.Error != nil {
		return found, found.Error
	}
	if len(found.Rows) == 0 {
		return found, sqlerr.New(sqlerr.UndefinedObject, "there is no such %s", what)
	}
	return found, nil
}

func instancesPage(v *view) (string, any, error) {
	return "instances", struct {
		Instances              list
		Operations, Rehearsals answer
	}{v.list("instances", "instances"), v.read("operations", ""), v.read("rehearsals", "")}, nil
}

func instancePage(v *view) (string, any, error) {
	name := v.request.PathValue("name")
	found, err := v.one("instance", "instance", name)
	if err != nil {
		return "", nil, err
	}
	return "instance", struct {
		Database                                  string
		Instance, Operations, Reports, Rehearsals answer
	}{v.database, found, v.read("operations", name), v.read("reports", name), v.read("rehearsals", name)}, nil
}

const maxScriptBytes = 30 << 10

func riskPage(v *view) (string, any, error) {
	data := struct {
		Database, Script string
		Risk             answer
		Asked            bool
	}{Database: v.database}
	if v.request.Method != http.MethodPost {
		return "risk", data, nil
	}
	if err := v.request.ParseForm(); err != nil || len(v.request.PostForm.Get("ddl")) > maxScriptBytes {
		return "", nil, sqlerr.New(sqlerr.InvalidParameterValue, "a script can have at most %d kB here", maxScriptBytes>>10).
			WithHint("Use EXPLAIN RISK in psql for longer scripts.")
	}
	data.Script = strings.ReplaceAll(v.request.PostForm.Get("ddl"), "\r\n", "\n")
	if data.Asked = strings.TrimSpace(data.Script) != ""; data.Asked {
		data.Risk = v.read("risk", data.Script)
	}
	return "risk", data, nil
}
