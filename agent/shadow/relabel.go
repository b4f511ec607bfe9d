package shadow

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
)

// labels maintains stored values whose text depends on the primary's catalog.
type labels struct {
	log     *slog.Logger
	mu      *writerLock
	file    *dbFile
	journal *journal
	tables  *registry
	old     *oldTexts
	tx      *transactor
	merger  *merger
}

// Relabel updates stored values, including history, to their current text: renamed enum labels, renamed tables in a
// regclass, and changed attributes of composites. All changes up to the catalog poll must be stored. The change log
// keeps its original texts.
func (lb *labels) Relabel(_ context.Context, now change.Labels) error {
	lb.mu.Lock()
	defer lb.mu.Unlock()
	if lb.journal.open {
		return nil
	}

	composites := maps.Clone(now.Made)
	maps.DeleteFunc(composites, func(_ uint32, m change.ContainerType) bool { return m.Kind != 'c' })
	was, had, writers := map[uint32]map[uint32]string{}, map[uint32]change.ContainerType{}, map[uint32]uint32{}
	meta, same := map[string]string{"first": "{}"}, true
	for key, v := range map[string]struct{ was, now any }{
		"labels": {&was, now.Texts}, "composites": {&had, composites}, "written": {&writers, now.Written},
	} {
		stored, err := lb.file.readMeta(key, v.was)
		text, failed := json.Marshal(v.now)
		if err := errors.Join(err, failed); err != nil {
			return err
		}
		meta[key], same = string(text), same && stored == string(text)
	}

	var first firstLabels
	if _, err := lb.file.readMeta("first", &first); err != nil || same && first.Texts == nil {
		return err
	}
	first.complete(change.Labels{Texts: was, Made: had, Written: writers}, now)
	maps.DeleteFunc(had, func(typ uint32, m change.ContainerType) bool {
		return now.Made[typ].Kind == 0 || slices.Equal(m.Atts, now.Made[typ].Atts)
	})
	e := &table.Relabeling{Texts: renames(was, now.Texts), Made: now.Made, Was: had}
	return lb.merger.transactMerged(func() error {
		if err := lb.apply(e); err != nil {
			return err
		}
		rewritten := rewrittenLabels(was, writers, now)
		doubtful, err := lb.old.recordPoll(lb.journal, e, rewritten, was, now)
		if err != nil {
			return err
		}
		if err := lb.invalidateAmbiguous(e, rewritten, doubtful, now); err != nil {
			return err
		}
		if err := lb.journal.setMeta(meta); err != nil {
			return err
		}
		lb.tables.invalidateRelations()
		return lb.old.load(lb.file, lb.journal)
	})
}

// apply journals a relabeling and performs it, unless it is empty.
func (lb *labels) apply(e *table.Relabeling) error {
	if len(e.Texts)+len(e.Was) == 0 {
		return nil
	}
	lb.log.Info("updating stored values whose labels or names changed in the catalog", "types", len(e.Texts)+len(e.Was))
	return inOrder(
		func() error { return lb.journal.addEvent(event{Relabel: e}) },
		func() error { return lb.keepFormer(e) },
		func() error { return lb.tables.relabel(e) },
		func() error { return lb.forgetAffectedCopies(e) })
}

// forgetAffectedCopies invalidates the unfinished copies whose rows or backlog may have outdated texts.
func (lb *labels) forgetAffectedCopies(e *table.Relabeling) error {
	states, err := duckdb.Collect[string](lb.file.w.Rows("SELECT state FROM copies"))
	if err != nil || len(e.Texts)+len(e.Was) == 0 {
		return err
	}

	isAffected := func(c change.Column) bool { return e.Affects(c.TypeOID) }
	for _, state := range states {
		var l Load
		if err := json.Unmarshal([]byte(state), &l); err != nil {
			return err
		}
		if columns := l.Relation.Columns; columns == nil || slices.ContainsFunc(columns, isAffected) {
			if err := forgetCopies(lb.file.w, l.Relation.OID); err != nil {
				return err
			}
		}
	}
	return nil
}

// Former reverses one relabeling. N is its journal record number.
type Former struct {
	N int64
	*table.Relabeling
}

// keepFormer stores how to reverse a relabeling if any pin exists.
func (lb *labels) keepFormer(e *table.Relabeling) error {
	held, _, err := duckdb.One[bool](lb.file.w, "SELECT count(*) > 0 FROM pins")
	all := []Former{}
	if err == nil && held {
		_, err = lb.file.readMeta("former", &all)
		all = append(all, Former{lb.journal.pos.N, e.Back()})
	}
	if err != nil {
		return err
	}
	return lb.journal.setMetaJSON("former", all)
}

// Former returns the reversals of the relabelings after a record number, newest first. Those before the oldest pin may
// be missing.
func (lb *labels) Former(_ context.Context, since int64) (all []Former, err error) {
	lb.mu.Lock()
	defer lb.mu.Unlock()
	_, err = lb.file.readMeta("former", &all)
	all = slices.DeleteFunc(all, func(f Former) bool { return f.N <= since })
	slices.Reverse(all)
	return all, err
}

// renames lists the values whose text has changed. A dropped object is shown as its OID.
func renames(was, now map[uint32]map[uint32]string) map[uint32]map[string]string {
	out := map[uint32]map[string]string{}
	for typ, values := range was {
		for n, old := range values {
			text, there := now[typ][n]
			if !there && typ < change.FirstUserOID {
				text, there = fmt.Sprint(n), true
			}
			if there && text != old {
				putText(out, typ, old, text)
			}
		}
	}
	return out
}

// firstLabels holds the labels with which rows were copied before Relabel had seen them. A copy runs ahead of the
// stream, which may not reach a catalog poll for a long time, and labels can change in between.
type firstLabels change.Labels

// NoteLabels records any new labels with which tables are about to be read. The next Relabel must use a later catalog.
func (lb *labels) NoteLabels(_ context.Context, now change.Labels) error {
	lb.mu.Lock()
	defer lb.mu.Unlock()
	var known change.Labels
	first := firstLabels{Texts: map[uint32]map[uint32]string{}, Made: map[uint32]change.ContainerType{}, Written: map[uint32]uint32{}}
	for key, to := range map[string]any{"labels": &known.Texts, "composites": &known.Made, "first": &first} {
		if _, err := lb.file.readMeta(key, to); err != nil {
			return err
		}
	}
	if !first.add(known, now) {
		return nil
	}
	return lb.tx.run(func() error { return lb.journal.setMetaJSON("first", first) })
}

// add records the labels that are neither known nor recorded yet, and reports whether there were any.
func (f *firstLabels) add(known, now change.Labels) (added bool) {
	for typ, texts := range now.Texts {
		for n, text := range texts {
			_, old := known.Texts[typ][n]
			if _, noted := f.Texts[typ][n]; !old && !noted {
				putText(f.Texts, typ, n, text)
				f.Written[n], added = now.Written[n], true
			}
		}
	}
	for typ, m := range now.Made {
		if m.Kind == 'c' && known.Made[typ].Kind == 0 && f.Made[typ].Kind == 0 {
			f.Made[typ], added = m, true
		}
	}
	return added
}

// complete adds to was the recorded labels that have since changed. The others count as new, so that rows are still
// checked for labels that no poll has shown.
func (f *firstLabels) complete(was, now change.Labels) {
	for typ, texts := range f.Texts {
		for n, text := range texts {
			if now.Texts[typ][n] != text || now.Written[n] != f.Written[n] {
				putText(was.Texts, typ, n, text)
				was.Written[n] = f.Written[n]
			}
		}
	}
	maps.Copy(was.Made, f.Made)
}
