package engine

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/template"

	"foreshadow/cluster/state"
	"foreshadow/sql/units"
)

//go:embed summary.tmpl
var summaryText string

var summaryTemplate = template.Must(template.New("").Funcs(template.FuncMap{"show": describeValue, "label": label}).
	Parse(summaryText))

var (
	unprintable = regexp.MustCompile(`[\pC\p{Zl}\p{Zp}]`)
	summaryLine = regexp.MustCompile(`.{1,112}(?: |$)|.{112}`) // fits 120 columns with the indent and psql's margins
)

// maxSummaryItem limits the characters of one item of a summary.
const maxSummaryItem = 1000

// Summary describes a request for its approvers, or returns "" if its plan is hidden. Each item begins a line.
// Continuation lines are indented, so a user's text cannot imitate an item.
func Summary(r state.Request) string {
	items := summaryItems(r)
	for i, item := range items {
		items[i] = strings.Join(summaryLine.FindAllString(item, -1), "\n    ")
	}
	return strings.Join(items, "\n")
}

// summaryItems uses only the kind, the target and the plan of a request, which its hash covers.
func summaryItems(r state.Request) (items []string) {
	if r.Plan == "" {
		return nil
	}
	var plan any
	var b strings.Builder
	decoder := json.NewDecoder(strings.NewReader(r.Plan))
	decoder.UseNumber()
	if decoder.Decode(&plan) != nil || summaryTemplate.Execute(&b, plan) != nil {
		b.Reset()
		b.WriteString("plan: " + describeValue("", r.Plan))
	}
	for item := range strings.Lines(describeValue("", r.Title()+" "+r.Target.String()) + "\n" + b.String()) {
		item = strings.TrimSpace(item)
		if all := []rune(item); len(all) > maxSummaryItem {
			item = fmt.Sprintf("%s... (%d more characters are in the plan)", string(all[:maxSummaryItem]), len(all)-maxSummaryItem)
		}
		if item != "" {
			items = append(items, item)
		}
	}
	return items
}

// label returns a plan's key as words, without its unit.
func label(key string) string {
	return describeValue("", strings.NewReplacer("_bytes", "", "_seconds", "", "_", " ").Replace(key))
}

// describeValue formats a value of a plan on one line. The key determines the unit. Control characters are escaped.
func describeValue(key string, value any) string {
	var parts []string
	switch v := value.(type) {
	case nil:
		return "none"
	case []any:
		for _, item := range v {
			parts = append(parts, describeValue(key, item))
		}
		return strings.Join(parts, "; ")
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			parts = append(parts, describeValue("", name)+" = "+describeValue(name, v[name]))
		}
		return "(" + strings.Join(parts, ", ") + ")"
	case json.Number:
		switch n, _ := v.Float64(); {
		case strings.HasSuffix(key, "bytes"):
			return units.Size(n)
		case strings.HasSuffix(key, "seconds") && n >= 2*86400:
			return fmt.Sprintf("%.4g days", n/86400)
		case strings.HasSuffix(key, "seconds"):
			return units.Seconds(n)
		}
	}
	return unprintable.ReplaceAllStringFunc(fmt.Sprint(value), func(c string) string {
		return strings.Trim(strconv.Quote(c), `"`)
	})
}
