package advise

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

// width is the length of a line in the column detail, with which a result fits in 160 columns.
const width = 134

// rows returns the advice, highest gain first, and then the indexes that failed when measured.
func (r *run) rows() (rows [][]any) {
	unit, size := "buffers", " (estimated)"
	if r.Empty {
		unit = "cost"
	} else if !r.Sample {
		size = ""
	}

	slices.SortStableFunc(r.advised, func(a, b *index) int { return cmp.Compare(saved(b.effects), saved(a.effects)) })
	for i, x := range r.advised {
		add := func(item, detail string) { rows = append(rows, []any{int64(i + 1), item, detail}) }
		for _, sql := range x.ddl() {
			add("create", sql)
		}
		add("gain", r.gain(x))
		slices.SortStableFunc(x.effects, func(a, b effect) int { return cmp.Compare(saved([]effect{b}), saved([]effect{a})) })
		for _, e := range x.effects {
			if e.better() {
				add("helps", shorten(e.String(unit)))
			} else if e.worse() && !r.Empty {
				add("not slower", shorten(e.String(unit)))
			}
		}

		if x.from.IsZero() {
			add("matters from", "now")
		} else {
			add("matters from", x.from.UTC().Format("2006-01-02"))
		}
		if len(x.table.stats.Columns) == 0 {
			add("warning", "the table has no statistics, so the estimates are unreliable; run ANALYZE on the primary")
		}
		if doubts := r.doubts.On(x.table.Schema + "." + x.table.Name); len(doubts) > 0 {
			add("warning", shorten("the gain in production is unknown: "+doubts.String()))
		}
		add("size", units.Size(x.bytes)+size)
		add("writes", x.writes())
	}

	for _, x := range r.candidates {
		if x.rejected != "" {
			rows = append(rows, []any{nil, "rejected", shorten(x.on(x.table.Table)[len("ON "):]) + "\n" + shorten(x.rejected)})
		}
	}
	return rows
}

// ddl returns the statements for the primary. A partitioned table cannot be indexed concurrently, but its index adopts
// equal indexes of the partitions. That statement blocks writes while it waits for a lock, or while it indexes a
// partition that the instance lacks, so it gets a timeout.
func (x *index) ddl() (out []string) {
	for _, leaf := range x.table.leaves {
		if !slices.ContainsFunc(leaf.Indexes, func(e catalog.Index) bool {
			return x.prefixOf(e) && len(e.Terms) == len(x.keys) && !e.Unique
		}) {
			out = append(out, "CREATE INDEX CONCURRENTLY "+x.on(leaf)+";")
		}
	}
	if x.table.Kind == "p" {
		out = append(out, "SET statement_timeout = '5s';", "CREATE INDEX "+x.on(x.table.Table)+";", "RESET statement_timeout;")
	}
	return out
}

func (r *run) gain(x *index) string {
	if r.Empty {
		return fmt.Sprintf("%.1f %% of the load's planner cost (estimated, not proved)", 100*x.gain)
	}
	if slices.ContainsFunc(x.effects, func(e effect) bool { return e.before == timedOut && e.better() }) {
		return "a statement no longer exceeds the time limit of one minute (measured)"
	}
	return fmt.Sprintf("%.1f %% of the load's buffers (measured)", 100*saved(x.effects)/r.buffers)
}

func (x *index) writes() string {
	c := x.writeCost()
	switch {
	case x.table.unknown != nil:
		return shorten("unknown: " + sqlerr.From(x.table.unknown).Message)
	case c.lostHOT == 0:
		return fmt.Sprintf("%.0f more index entries per hour; no HOT updates are lost", 3600*c.entries)
	}
	return fmt.Sprintf("%.0f more index entries per hour; up to %.0f updates per hour (%.0f %% of the table's updates) are no longer HOT",
		3600*c.entries, 3600*c.lostHOT, 100*c.lostHOT/c.updates)
}

// String describes the effect with the statement's normalized text.
func (e effect) String(unit string) string {
	amount := func(n float64) string {
		if n == timedOut {
			return "timeout"
		}
		return fmt.Sprintf("%.0f", n)
	}
	text := fmt.Sprintf("%s %s -> %s: %s", unit, amount(e.before), amount(e.after), strings.Join(strings.Fields(e.q.Text), " "))
	if len(text) > width {
		return beforeConditions.ReplaceAllString(text, "$1 ... WHERE ")
	}
	return text
}

// beforeConditions matches a long select list and its joins, which many statements of an application have in common.
var beforeConditions = regexp.MustCompile(`^(.{40}).{5,}? WHERE `)

func shorten(text string) string {
	if runes := []rune(text); len(runes) > width {
		return string(runes[:width-3]) + "..."
	}
	return text
}

func (r *run) summary() string {
	text := fmt.Sprintf("%d indexes advised", len(r.advised))
	switch len(r.advised) {
	case 0:
		text = "no index advised"
	case 1:
		text = "1 index advised"
	}
	switch {
	case r.Empty:
		text += "; the advice is estimated and not proved, because this instance has no rows"
	case r.Sample:
		text += "; measured on a copy of the sample, so the buffers are those of the sample"
	default:
		text += "; measured on a copy of the instance"
	}
	if len(r.doubts) > 0 {
		text += fmt.Sprintf("\nthe advice may be wrong or incomplete: %s\n%s", r.doubts, r.doubts[0].Remedy())
	}
	return strings.Join(append([]string{text}, r.notes...), "\n")
}
