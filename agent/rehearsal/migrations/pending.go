package migrations

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"foreshadow/agent/postgres/ledger"
	"foreshadow/sql/sqlerr"
)

// state is the result of comparing a migration with its entry in the history table.
type state int

const (
	unchanged  state = iota
	unverified       // the entry has no checksum that can be compared
	runsAgain        // the tool repeats the migration
	renamed          // the entry has another description
	edited           // the entry has another checksum
)

// history holds the entries of a history table.
type history struct {
	table    string
	entries  map[string][]ledger.Entry // by key; only Liquibase has several for one
	baseline version                   // it and all earlier versions count as applied
}

// readHistory reads the tool's history table. For files that belong to no tool, it is the only one that exists.
func (r *reader) readHistory() (*history, error) {
	tables, err := r.Instance.HistoryTables()
	if err != nil {
		return nil, err
	}
	known := slices.Sorted(maps.Keys(ledger.Queries))
	if r.tool != plain {
		tables = slices.DeleteFunc(slices.Clone(tables), func(table string) bool { return table != r.tool.history })
		known = []string{r.tool.history}
	}

	const hintAfter = "name the last applied migration with --after."
	if known[0] == "" {
		return nil, sqlerr.New(sqlerr.ObjectNotInState, "--pending cannot read the history of %s", r.tool.name).
			WithHint("Instead, " + hintAfter)
	}
	if len(tables) != 1 {
		return nil, sqlerr.New(sqlerr.ObjectNotInState, "--pending needs one history table in the search path of the "+
			"predictive instance, and found %d for migration tool %s", len(tables), r.tool.name).
			WithHint("It looked for %s. Name another tool with --tool, or %s", strings.Join(known, ", "), hintAfter)
	}

	entries, err := r.Instance.History(tables[0])
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", tables[0], err)
	}
	h := &history{table: tables[0], entries: map[string][]ledger.Entry{}}
	for _, e := range entries {
		if e.Failed {
			return nil, sqlerr.New(sqlerr.ObjectNotInState, "%s records migration %s as unfinished", h.table, e.Key).
				WithHint("The tool runs no migration until that is repaired. If a deployment is running, wait for it.")
		}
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

// skipApplied returns those of the candidates that are pending, and records why the others are not.
func (r *reader) skipApplied(all, candidates []*migration) (pending []*migration, err error) {
	h, err := r.readHistory()
	if err != nil {
		return nil, err
	}

	var applied []*migration
	var isUnverified, isAssumed bool
	for _, m := range candidates {
		e, found := h.find(m)
		if !found && (m.version == nil || h.baseline == nil || m.version.compare(h.baseline) > 0) {
			pending = append(pending, m)
			continue
		}
		if !found || e.Earlier {
			r.skip(m.name, "not later than version "+h.baseline.String()+" in "+h.table)
			isAssumed = isAssumed || r.tool == golangMigrate || r.tool == plain
			continue
		}

		result, err := r.verify(m, h.table, e)
		if err != nil {
			return nil, err
		}
		if result == runsAgain {
			pending = append(pending, m)
			continue
		}
		r.skip(m.name, "recorded in "+h.table)
		isUnverified = isUnverified || result == unverified
		applied = append(applied, &migration{file: m.file, key: e.Name + "::" + e.Key})
	}

	if err := checkUniqueKeys(applied); err != nil {
		return nil, err
	}
	if isAssumed {
		r.remark("%s records only the last version, so a new or edited file that is not later than %s is neither tested "+
			"nor deployed; check that the branch has none", h.table, h.baseline)
	}
	if isUnverified {
		r.remark("migrations were skipped without comparing a checksum, so the test would not notice an edited file, " +
			"or a version that another branch has taken")
	}
	r.remarkOnUnknownEntries(h, all)
	return pending, r.checkOrder(h, pending)
}

// verify compares an applied migration with its entry, and refuses one that differs, because it would never run.
func (r *reader) verify(m *migration, table string, e ledger.Entry) (state, error) {
	if r.tool.verify == nil || m.refusal != nil {
		return unverified, nil
	}
	if _, err := m.read(); err != nil {
		return 0, err
	}
	result, err := r.tool.verify(r, m, e)
	if err != nil {
		return 0, err
	}

	switch result {
	case renamed:
		return 0, sqlerr.New(sqlerr.ObjectNotInState, "%s: %s records version %s as %q", m.path, table, e.Key, e.Name).
			WithHint("Another migration has taken this version. Update the branch, and renumber the file.")
	case edited:
		return 0, sqlerr.New(sqlerr.ObjectNotInState, "%s: %s records migration %s with another checksum", m.path, table, e.Key).
			WithHint("Restore the file, and put the change into a new migration. To skip the file, give --after %s.", m.name)
	}
	return result, nil
}

// remarkOnUnknownEntries reports entries that have no file. They do not stop the test, because a branch normally lacks
// the migrations that were merged since it was created.
func (r *reader) remarkOnUnknownEntries(h *history, all []*migration) {
	unknown := maps.Clone(h.entries)
	for _, m := range all {
		if e, found := h.find(m); found {
			delete(unknown, e.Key)
		}
	}
	maps.DeleteFunc(unknown, func(_ string, e []ledger.Entry) bool { return e[0].Earlier && r.tool == flyway })

	if len(unknown) > 0 && !r.isSingle {
		latest := slices.MaxFunc(slices.Collect(maps.Keys(unknown)), compareNaturally)
		r.remark("%s records migrations that the directory lacks (%d, such as %s); update the branch before you "+
			"deploy it, because the tool may refuse it", h.table, len(unknown), latest)
	}
}

// checkOrder refuses a pending migration that precedes an applied one, if the tool does.
func (r *reader) checkOrder(h *history, pending []*migration) error {
	if !r.tool.requireOrder || r.OutOfOrder || len(pending) == 0 || pending[0].version == nil || pending[0].refusal != nil {
		return nil
	}

	for _, key := range slices.Sorted(maps.Keys(h.entries)) {
		applied := &migration{file: &file{relative: key}, key: key, version: parseVersion(key)}
		if applied.version != nil && r.tool.compare(applied, pending[0]) > 0 {
			return sqlerr.New(sqlerr.ObjectNotInState, "%s: %s refuses this migration, because the later %s is applied",
				pending[0].path, r.tool.name, key).
				WithHint("Renumber the file. If your deployments allow that order, give --out-of-order.")
		}
	}
	return nil
}

// compareChecksum returns the state of a migration whose unchanged file has one of the checksums.
func compareChecksum(e ledger.Entry, checksums ...string) state {
	switch {
	case e.Checksum == "":
		return unverified
	case slices.Contains(checksums, e.Checksum):
		return unchanged
	}
	return edited
}
