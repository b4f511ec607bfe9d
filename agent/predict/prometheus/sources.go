package prometheus

import (
	_ "embed"
	"slices"
	"strconv"
	"strings"
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/series"
)

// source is a query that yields one series, or several that differ by labels.
type source struct {
	series.Measure
	query string // $db, $pg, $node and $fs are replaced by label matchers
}

//go:embed sources.txt
var sourcesText string

// sources lists the imported series.
var sources = func() (all []source) {
	for line := range strings.Lines(sourcesText) {
		name, query, _ := strings.Cut(line, " ")
		if m, _, known := series.Parse(name); known { // other lines are comments
			all = append(all, source{m, strings.TrimSpace(query)})
		}
	}
	return all
}()

// labels returns the labels by which the query groups its result. Their values, joined by dots, form the object name.
func (s *source) labels() []string {
	_, rest, _ := strings.Cut(s.query, " by (")
	list, _, _ := strings.Cut(rest, ")")
	return strings.Fields(strings.ReplaceAll(list, ",", " "))
}

// exporter has the query that counts an exporter's servers on each day, and the flag that selects one of them.
type exporter struct {
	name, flag string
	servers    source
}

var exporters = []exporter{
	{"postgres_exporter", "--postgres", source{series.Measure{Step: 24 * time.Hour},
		`count by (instance) (count by (instance, server) (pg_stat_database_numbackends{$pg}))`}},
	{"node_exporter", "--node", source{series.Measure{Step: 24 * time.Hour},
		`count by (instance) (count by (instance) (node_cpu_seconds_total{$node}))`}},
}

// text returns the query with its label matchers filled in.
func (s *source) text(o *Options) string {
	and := func(matchers ...string) string {
		return strings.Join(slices.DeleteFunc(matchers, func(m string) bool { return m == "" }), ",")
	}
	text := strings.NewReplacer("$db", and("datname="+strconv.Quote(o.Database), o.Postgres), "$pg", o.Postgres,
		"$node", o.Node, "$fs", and("mountpoint="+strconv.Quote(o.Mountpoint), o.Node)).Replace(s.query)
	return strings.ReplaceAll(text, ",}", "}")
}

// samples turns a response into samples. A point describes the step that ends there.
func (s *source) samples(found []timeSeries) []forecast.Sample {
	var out []forecast.Sample
	for i := range found {
		var parts []string
		for _, l := range s.labels() {
			parts = append(parts, found[i].Metric[l])
		}
		if slices.Contains(parts, "") {
			continue // the exporter omits the identifying label
		}
		described := s.Series(strings.Join(parts, "."))
		described.Source = "import"
		for _, v := range found[i].Values {
			if forecast.Finite(v.v) {
				out = append(out, forecast.Sample{Series: described, At: v.at.Add(-s.Step), Value: v.v})
			}
		}
	}
	return out
}
