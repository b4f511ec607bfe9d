package migrations

import (
	"maps"
	"slices"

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

// skipApplied returns those of the candidates that are pending, and records why the others are not.
func (r *reader) skipApplied(all, candidates []*migration) (pending []*migration, err error) {
	h, err := r.findHistory(all)
	if err != nil {
		return nil, err
	}
	if err := h.checkFinished(); err != nil {
		return nil, err
	}

	var applied []*migration
	var isUnverified, isAssumed bool
	for _, m := range candidates {
		if m.directoryKey != "" && h.baseline != nil {
			return nil, refuse(m.path, "its directory may have its own history table", "Give that directory to --migration.")
		}
		e, found := h.find(m)
		if !found && (m.version == nil || h.baseline == nil || m.version.compare(h.baseline) > 0) {
			pending = append(pending, m)
			continue
		}
		if m.isIgnored { // the entry is that of another file
			r.skip(m.name, "ignored by "+r.tool.name)
			continue
		}
		if !found || e.Earlier {
			r.skip(m.name, "not later than version "+h.baseline.String()+" in "+h.table.String())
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
		r.skip(m.name, "recorded in "+h.table.String())
		isUnverified = isUnverified || result == unverified
		applied = append(applied, &migration{file: m.file, key: e.Name + "::" + e.Key})
	}

	if err := checkUniqueKeys(applied); err != nil && r.tool != drizzle {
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

	if r.hasJournal {
		return r.selectFromJournal(h, all, pending)
	}
	return pending, r.checkOrder(h, pending)
}

// checkFinished refuses a history with a migration that was begun but not finished.
func (h *history) checkFinished() error {
	for _, key := range slices.Sorted(maps.Keys(h.entries)) {
		if slices.ContainsFunc(h.entries[key], func(e ledger.Entry) bool { return e.Failed }) {
			return sqlerr.New(sqlerr.ObjectNotInState, "%s records migration %s as unfinished", h.table, key).
				WithHint("The tool runs no migration until that is repaired. If a deployment is running, wait for it.")
		}
	}
	return nil
}

func (r *reader) compareWithEntry(m *migration, e ledger.Entry) (state, error) {
	if r.tool.verify == nil || m.isProgram() {
		return unverified, nil
	}
	if _, err := m.read(); err != nil {
		return 0, err
	}
	return r.tool.verify(r, m, e)
}

// verify compares an applied migration with its entry. It refuses one that differs if the tool stops there too.
func (r *reader) verify(m *migration, table ledger.Table, e ledger.Entry) (state, error) {
	result, err := r.compareWithEntry(m, e)
	switch {
	case err != nil:
		return 0, err
	case result == renamed && r.ignoresChanges:
		r.assume("%s was only renamed: %s records its version as %q, so %s will never run it", m.name, table, e.Name, r.tool.name)
	case result == edited && r.ignoresChanges:
		r.assume("the edit of %s need not reach production: %s records another checksum, and %s will not run it again",
			m.name, table, r.tool.name)
	case result == renamed:
		return 0, sqlerr.New(sqlerr.ObjectNotInState, "%s: %s records version %s as %q", m.path, table, e.Key, e.Name).
			WithHint("Another migration has taken this version. Update the branch, and renumber the file.")
	case result == edited:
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

// checkOrder reports a pending migration that precedes an applied one, if the tool needs an option for that. A
// deployment may give that option on its command line, so only the tool's own settings can rule it out.
func (r *reader) checkOrder(h *history, pending []*migration) error {
	i := slices.IndexFunc(pending, func(m *migration) bool { return m.version != nil && !m.isIgnored })
	if r.tool.outOfOrderOption == "" || r.OutOfOrder || i < 0 {
		return nil
	}

	first := pending[i]
	for _, key := range slices.Sorted(maps.Keys(h.entries)) {
		applied := &migration{file: &file{relative: key}, key: key, version: parseVersion(key)}
		if applied.version == nil || r.tool.compare(applied, first) <= 0 {
			continue
		}
		if r.forbidsOutOfOrder {
			return sqlerr.New(sqlerr.ObjectNotInState, "%s: %s refuses this migration, because the later %s is applied",
				first.path, r.tool.name, key).
				WithHint("Renumber the file. If your deployments allow that order, give --out-of-order.")
		}
		r.assume("deployments use %s; otherwise %s refuses %s, because the later %s is applied (renumber the file, or "+
			"confirm with --out-of-order)", r.tool.outOfOrderOption, r.tool.name, first.name, key)
		break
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
