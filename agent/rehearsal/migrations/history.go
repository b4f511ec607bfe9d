package migrations

import (
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/postgres/ledger"
	"foreshadow/sql/sqlerr"
)

// history holds the entries of a history table.
type history struct {
	table    ledger.Table
	entries  map[string][]ledger.Entry // by key; only Liquibase and Drizzle have several for one
	baseline version                   // it and all earlier versions count as applied
}

// find returns the entry of a migration.
func (h *history) find(m *migration) (ledger.Entry, bool) {
	if m.changeset != nil {
		return h.findChangeset(m)
	}
	for _, key := range append([]string{m.key}, m.aliases...) {
		if entries := h.entries[key]; len(entries) > 0 {
			return entries[0], true
		}
	}
	return ledger.Entry{}, false
}

const hintAfter = "name the last applied migration with --after."

// findHistory reads the tool's history table. It looks in the search path, then in the schema that the tool or its
// settings name, and then in the other schemas.
func (r *reader) findHistory(all []*migration) (*history, error) {
	names := []string{r.historyName}
	if r.tool == plain {
		names = slices.DeleteFunc(ledger.Formats(), func(name string) bool { return name == drizzle.history })
	} else if r.tool.history == "" {
		return nil, sqlerr.New(sqlerr.ObjectNotInState, "--pending cannot read the history of %s", r.tool.name).
			WithHint("Instead, " + hintAfter)
	}
	tables, err := r.Instance.Tables(names)
	if err != nil {
		return nil, err
	}

	var inPath, named []ledger.Table
	for _, t := range tables {
		if t.InSearchPath {
			inPath = append(inPath, t)
		} else if t.Schema == r.historySchema {
			named = append(named, t)
		}
	}

	expected := slices.Concat(inPath, named)
	if len(expected) == 1 && !r.isFallback {
		return r.readHistory(expected[0], all)
	}
	if len(inPath) == 1 && len(named) > 0 { // that table may belong to another tool or service
		if fitting := r.readFittingHistories(expected, all); len(fitting) > 0 {
			return fitting[0], nil
		}
		return r.readHistory(named[0], all)
	}

	if len(inPath) > 1 {
		tables = inPath
	}
	fitting := r.readFittingHistories(tables, all)
	if len(fitting) != 1 {
		r.lacksHistory = len(tables) == 0
		return nil, r.noSingleHistory(names, tables, len(fitting))
	}
	if len(expected) != 1 {
		r.assume("%s is the history table, because no other one fits these migrations", fitting[0].table)
	}
	if r.tool != plain && r.tool.historySchema == "" {
		r.searchSchema = fitting[0].table.Schema // these tools keep their table in the first schema of their search path
	}
	return fitting[0], nil
}

func (r *reader) noSingleHistory(names []string, tables []ledger.Table, fitting int) error {
	const maxNames = 5
	searched := "It looked for " + strings.Join(names, ", ") + " in all schemas."
	if len(tables) > 0 {
		var found []string
		for _, t := range tables[:min(len(tables), maxNames)] {
			found = append(found, t.String())
		}
		searched = "It tried " + strings.Join(found, ", ") + ". If one is right, put its schema into your search path."
	}

	return sqlerr.New(sqlerr.ObjectNotInState, "--pending needs one history table on the predictive instance that fits "+
		"the migrations, and found %d for migration tool %s", fitting, r.tool.name).
		WithHint("%s If all the migrations are new, omit --pending. Otherwise name another tool with --tool, or %s", searched, hintAfter)
}

// readFittingHistories reads those of the tables that fit the migrations. A table that the login cannot read, or that has
// other columns, belongs to something else, such as Supabase's auth.schema_migrations.
func (r *reader) readFittingHistories(tables []ledger.Table, all []*migration) (fitting []*history) {
	for _, t := range tables {
		if h, err := r.readHistory(t, all); err == nil && r.fits(h, all) {
			fitting = append(fitting, h)
		}
	}
	return fitting
}

// fits reports whether a history lists one of the migrations as it is now, or has only Flyway's baseline.
func (r *reader) fits(h *history, all []*migration) bool {
	if r.tool == flyway && h.baseline != nil && len(h.entries) == 1 {
		return true
	}
	return slices.ContainsFunc(all, func(m *migration) bool {
		e, found := h.find(m)
		if !found {
			return false
		}
		result, err := r.compareWithEntry(m, e)
		return err == nil && result != renamed && (result != edited || r.ignoresChanges)
	})
}

func (r *reader) readHistory(table ledger.Table, all []*migration) (*history, error) {
	format := r.tool.history
	if r.tool == plain {
		format = table.Name
	}
	entries, err := r.Instance.History(format, table)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", table, err)
	}
	if r.tool == drizzle {
		entries = r.keyDrizzleEntries(entries, all)
	}

	h := &history{table: table, entries: map[string][]ledger.Entry{}}
	for _, e := range entries {
		if e.Earlier {
			h.baseline = parseVersion(e.Key)
		}
		if r.tool == liquibase {
			e.Key = changesetKey(e.Name, e.Key)
		} else if !r.tool.hasTextKeys && leadingVersion.FindString(e.Key) == e.Key {
			e.Key = parseVersion(e.Key).String()
		}
		h.entries[e.Key] = append(h.entries[e.Key], e)
	}
	return h, nil
}
