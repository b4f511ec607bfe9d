package shadow

import (
	"context"
	"maps"

	"foreshadow/agent/shadow/change"
)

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
