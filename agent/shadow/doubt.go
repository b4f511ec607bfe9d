package shadow

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

// oldTexts is what a transaction can bring that began before the catalog changed a text: a change has the texts of the
// moment at which it was made. The catalog is only looked at now and then, so of some it is not known what they meant.
type oldTexts struct {
	table.Relabeling
	Until    history.LSN                       // the last look that showed a change
	Doubtful map[uint32]map[string]history.LSN // by type: texts that may have meant another value, until a look
}

// rewrites lists, by enum, the labels that were written since the last look. For those that were there before, it has the
// text of then.
type rewrites map[uint32]struct {
	old map[string]string
	now []string
}

func rewrittenLabels(was map[uint32]map[uint32]string, writers map[uint32]uint32, now change.Labels) rewrites {
	out := rewrites{}
	for typ, labels := range now.Texts {
		w := out[typ]
		w.old = map[string]string{}
		for n, text := range labels {
			old, had := was[typ][n]
			if by, known := writers[n]; had && old == text && (!known || by == now.Written[n]) {
				continue
			}
			if w.now = append(w.now, text); had {
				w.old[old] = text
			}
		}
		if typ >= firstObject && w.now != nil {
			out[typ] = w
		}
	}
	return out
}

// expectOld remembers what a look has shown, and gives the texts that have become doubtful by it, as keys: all that were
// written where several labels of an enum were, in whatever order, and those that went to another value, with the text that
// their first value has now. So is a composite that has changed in several ways.
func (d labels) expectOld(e *table.Relabeling, labels rewrites, was map[uint32]map[uint32]string,
	now change.Labels) (map[uint32]map[string]string, error) {
	o, doubtful, changed := &d.old, map[uint32]map[string]string{}, len(e.Texts)+len(e.Was) > 0
	doubt := func(typ uint32, texts ...string) {
		for _, text := range texts {
			putText(doubtful, typ, text, text)
			putText(o.Doubtful, typ, text, now.LSN)
			changed = true
		}
	}
	renamed := maps.Clone(e.Texts)
	for typ, w := range labels {
		if len(w.old) > 0 { // also with the text that it had: it may have had another one in between
			renamed[typ], changed = w.old, true
		}
		if len(w.old) > 0 && len(w.now) > 1 {
			doubt(typ, w.now...)
		}
	}
	for typ, was := range e.Was {
		putText(o.Texts, typ, anyText, anyText)
		putText(o.Doubtful, typ, anyText, now.LSN)
		if !oneStep(was.Atts, now.Made[typ].Atts) {
			doubt(typ, anyText)
		}
	}
	for typ, pairs := range renamed {
		for old, text := range o.Texts[typ] {
			if next, ok := pairs[text]; ok {
				o.Texts[typ][old] = next
			}
		}
		for old, text := range pairs {
			putText(o.Texts, typ, old, text)
		}
	}
	for typ, pairs := range o.Texts {
		for n, text := range now.Texts[typ] {
			if first, ok := pairs[text]; ok && first != text && was[typ][n] != text {
				doubt(typ, text, first)
			}
		}
	}
	if !changed {
		return nil, nil
	}
	o.Made, o.Until = now.Made, now.LSN
	b, err := json.Marshal(o)
	if err != nil {
		return nil, err
	}
	return doubtful, d.setMeta(map[string]string{"renamed": string(b)})
}

// anyText stands for all values of a composite whose attributes have changed.
const anyText = ""

// oneStep says that one attribute was added or dropped, so that a value's text tells whether it is of before.
func oneStep(was, now []int16) bool {
	if n := len(was); n > 0 && len(now) == n+1 { // a number that is left out may have come and gone
		return slices.Equal(was, now[:n]) && now[n] == was[n-1]+1
	}
	return len(was) == len(now)+1 && !slices.ContainsFunc(now, func(n int16) bool { return !slices.Contains(was, n) })
}

func putText[K string | uint32, V any](byType map[uint32]map[K]V, typ uint32, key K, v V) {
	if byType[typ] == nil {
		byType[typ] = map[K]V{}
	}
	byType[typ][key] = v
}

// readOld reads what expectOld remembered, with the texts that stand for a value now.
func (d *state) readOld() error {
	clear(d.known)
	d.old = oldTexts{Doubtful: map[uint32]map[string]history.LSN{},
		Relabeling: table.Relabeling{Texts: map[uint32]map[string]string{}, Now: map[uint32]map[string]bool{}}}
	if stored, err := d.readMeta("renamed", &d.old); err != nil || stored == "" {
		return err
	}
	d.old.Until = cmp.Or(d.old.Until, max(d.pos.End, d.looked.LSN)) // earlier releases have not noted it
	var now map[uint32]map[uint32]string
	_, err := d.readMeta("labels", &now)
	for typ := range d.old.Texts {
		for _, text := range now[typ] {
			putText(d.old.Now, typ, text, true)
		}
	}
	return err
}

// labeled lists the columns of a shape in which an old text can still come.
func (d *state) labeled(rel *change.Relation) (cols []int) {
	for i, c := range rel.Columns {
		if !d.replaying && d.old.Affects(c.TypeOID) {
			cols = append(cols, i)
		}
	}
	return cols
}

// translate gives the rows of a change the texts of now. sure is false if it is not known what one of them meant.
func (o *oldTexts) translate(k *known, tx *change.Tx, rows pair) (_ pair, sure bool) {
	older := tx.FirstLSN < o.Until
	if k.labeled == nil || !older && !tx.Stale {
		return rows, true
	}
	doubtful := func(typ uint32, text string) bool {
		if o.Made[typ].Kind == 'c' {
			return tx.FirstLSN < o.Doubtful[typ][anyText]
		}
		_, renamed := o.Texts[typ][text]
		return tx.FirstLSN < o.Doubtful[typ][text] || typ >= firstObject && !renamed && !o.Now[typ][text] && !structural(text)
	}
	sure = true
	for r, row := range rows {
		for _, i := range k.labeled {
			if older && row != nil && row[i].State == change.Set {
				sure = sure && !o.Has(k.message.Columns[i].TypeOID, string(row[i].Text), doubtful)
			}
		}
		rows[r] = o.Row(k.message, k.labeled, row)
	}
	return rows, sure
}

// structural says that a text stands for no value in an array, a composite or a range.
func structural(text string) bool { return text == "" || text == "NULL" || text == "empty" }

// visibleWithin is how long the log can have a commit, as one that waits for a standby, before a look at the catalog
// shows it.
const visibleWithin = time.Minute

// loseDoubtful has those tables copied again whose rows cannot be known after a look:
//   - a changed text tells rows apart, and they may have been changed under the new one before it was noticed;
//   - they have a doubtful text, and may have come with it since the last look;
//   - they have a label that the catalog does not know, as it was renamed twice between two looks, or before the first.
func (d labels) loseDoubtful(e *table.Relabeling, labels rewrites, doubtful map[uint32]map[string]string,
	now change.Labels) error {
	doubted := &table.Relabeling{Texts: doubtful, Made: e.Made}
	known := &table.Relabeling{Texts: map[uint32]map[string]string{}, Made: e.Made}
	again := &table.Relabeling{Texts: map[uint32]map[string]string{}, Made: e.Made}
	for typ, w := range labels {
		for _, text := range now.Texts[typ] {
			putText(known.Texts, typ, text, text)
		}
		again.Texts[typ] = w.old
	}
	for _, t := range d.tables {
		if !t.Synced || t.Dropped != 0 {
			continue
		}
		lost, err := d.cameSince(t, doubted, e, again)
		if err == nil && !lost {
			lost, err = t.Writer(d.w).Has(known, d.looked.LSN, func(typ uint32, text string) bool {
				_, ok := known.Texts[typ][text]
				return !ok && !structural(text)
			})
		}
		if err == nil && lost {
			err = d.happenDoubted(t)
			t.Doubt(d.looked)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// cameSince says that since the last look a table may have got a doubted text, or changes by a key whose text has changed.
func (d labels) cameSince(t *table.Table, doubted *table.Relabeling, changed ...*table.Relabeling) (bool, error) {
	rel, affected, telling := t.Shape(), false, false
	for _, c := range rel.Columns {
		affected = affected || doubted.Affects(c.TypeOID)
		for _, r := range append(changed, doubted) {
			telling = telling || (c.Key || rel.Identity == change.IdentityFull) && r.Affects(c.TypeOID)
		}
	}
	if !affected && !telling {
		return false, nil
	}
	since := table.Mark{LSN: d.looked.LSN, Time: d.looked.Time.Add(-visibleWithin)}
	came, _, err := duckdb.One[bool](d.w, "SELECT count(*) > 0 FROM log WHERE oid = $1 AND (lsn > $2 OR commit_time > $3)", t.OID,
		uint64(since.LSN), since.Time)
	if err != nil || came && telling {
		return came, err
	}
	for _, m := range []table.Mark{t.Renewed, t.Used, t.Epochs.Last().In} {
		came = came || m.LSN > since.LSN || m.Time.After(since.Time)
	}
	if !came {
		return false, nil
	}
	return t.Writer(d.w).Has(doubted, since.LSN, func(typ uint32, text string) bool {
		_, ok := doubted.Texts[typ][text]
		return ok || doubted.Made[typ].Kind == 'c'
	})
}

// happenDoubted is happenLost for a text.
func (d *state) happenDoubted(t *table.Table) error {
	d.log.Warn("a table is copied again, because it was changed while a label or name in its values was renamed", "table",
		table.QualifiedName(t.Shape()))
	return d.happenLost(t)
}
