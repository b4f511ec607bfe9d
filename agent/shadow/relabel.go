package shadow

import (
	"context"
	"encoding/json"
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
	was := map[uint32]map[uint32]string{}
	labels, same, err := remember(lb.file, "labels", &was, now.Texts)
	if err != nil {
		return err
	}
	composites, had := maps.Clone(now.Made), map[uint32]change.ContainerType{}
	maps.DeleteFunc(composites, func(_ uint32, m change.ContainerType) bool { return m.Kind != 'c' })
	made, alike, err := remember(lb.file, "composites", &had, composites)
	if err != nil {
		return err
	}
	writers := map[uint32]uint32{}
	written, untouched, err := remember(lb.file, "written", &writers, now.Written)
	if err != nil {
		return err
	}
	var first firstLabels
	if _, err := lb.file.readMeta("first", &first); err != nil || same && alike && untouched && first.Texts == nil {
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
		doubtful, err := lb.recordOldTexts(e, rewritten, was, now)
		if err != nil {
			return err
		}
		if err := lb.invalidateAmbiguous(e, rewritten, doubtful, now); err != nil {
			return err
		}
		if err := lb.journal.setMeta(map[string]string{"labels": labels, "composites": made, "written": written,
			"first": "{}"}); err != nil {
			return err
		}
		clear(lb.tables.known)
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
		func() error { return lb.relabel(e) },
		func() error { return lb.file.w.Exec("DELETE FROM copies; DELETE FROM copied") }) // their rows have the old texts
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

// remember reads the value stored under key into was, and returns the JSON of now and whether it is unchanged.
func remember[T any](file *dbFile, key string, was *T, now T) (text string, same bool, err error) {
	b, err := json.Marshal(now)
	if err != nil {
		return "", false, err
	}
	known, err := file.readMeta(key, was)
	return string(b), known == string(b), err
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

func (lb *labels) relabel(e *table.Relabeling) error {
	lb.tables.relabels++
	if err := lb.relabelShapes(e); err != nil {
		return err
	}
	for _, t := range lb.tables.all {
		if err := t.Writer(lb.file.w).Relabel(e); err != nil {
			return err
		}
	}
	return nil
}

// relabelShapes relabels the values that older rows have in added columns.
func (lb *labels) relabelShapes(r *table.Relabeling) error {
	for oid, all := range lb.tables.shapes {
		shapes := *all
		for v := range shapes {
			changed := false
			for i := range shapes[v].Columns {
				c := &shapes[v].Columns[i]
				if c.Missing == nil || !r.Affects(c.TypeOID) {
					continue
				}
				if now := r.Value(c.TypeOID, *c.Missing); now != *c.Missing {
					c.Missing, changed = &now, true
				}
			}
			if !changed {
				continue
			}
			b, err := json.Marshal(shapes[v])
			if err != nil {
				return err
			}
			if err := lb.file.w.Exec("UPDATE shapes SET columns = $1 WHERE oid = $2 AND version = $3", string(b), oid,
				int32(v+1)); err != nil {
				return err
			}
		}
	}
	return nil
}
