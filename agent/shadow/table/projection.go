package table

import (
	"fmt"
	"slices"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// projection describes the columns with which a Transition reads the rows of any time.
type projection struct {
	relation   change.Relation
	types      []string        // in DuckDB
	successors map[int16]int16 // see renumber
}

func (h History) currentProjection() projection {
	p := projection{*h.t.Shape(), slices.Clip(h.t.Current().Types), map[int16]int16{}}
	p.relation.Columns = slices.Clip(p.relation.Columns)
	return p
}

func (p *projection) texts() (all []string) {
	for i, c := range p.relation.Columns {
		all = append(all, textOrReference(quote.Ident(types.Column(c.Name)), p.types[i]))
	}
	return all
}

// droppedWithin returns the name of a column that may have been dropped within a span, or "".
func (t *Table) droppedWithin(s Span) string {
	for i := 1; i < len(t.Epochs) && !s.Forward; i++ {
		if atOrAfter(s.From, t.Epochs[i].In) || atOrBefore(s.To, t.Epochs[i-1].Last) {
			continue
		}
		for _, c := range t.shapeOf(i - 1).Columns {
			if origin(t.shapeOf(i), &c) < 0 && !s.excludes(&c) {
				return c.Name
			}
		}
	}
	return ""
}

// project decides where the columns at both ends of a span go today, and fails if their rows cannot be written. After a
// failover, an attribute number may belong to another column, so redo requires the same names and leaves no column out.
func (h History) project(tr *Transition, epochs [2]int, s Span) (projection, error) {
	p, now := h.currentProjection(), h.t.Shape()
	for _, epoch := range epochs {
		for _, c := range h.t.shapeOf(epoch).Columns {
			k, namesake := origin(&p.relation, &c), columnNamed(now, c.Name)
			switch {
			case p.successors[c.AttNum] != 0:
			case k < 0 && s.excludes(&c):
			case k < 0 && (!s.Forward || namesake != nil):
				if err := h.placeDropped(tr, &p, c, epochs, s); err != nil {
					return p, err
				}
			case k < 0, s.Forward && now.Columns[k].Name != c.Name,
				!sameType(&p.relation.Columns[k], &c) && !h.t.wasAlteredInPlace(&c, epoch, len(h.t.Epochs)-1) &&
					!h.wasWidenedInPlace(&c, &p.relation.Columns[k]):
				return p, sqlerr.New(sqlerr.FeatureNotSupported, "column %q of table %q has been altered or dropped since",
					c.Name, now.Name)
			case namesake != nil && p.relation.Columns[k].Name != c.Name:
				return p, errReplaced(now, &c, namesake)
			}
		}
	}

	start := renumber(h.t.shapeOf(epochs[0]), p.successors)
	for _, c := range now.Columns {
		if c.Rewrite && origin(start, &c) < 0 {
			return p, sqlerr.New(sqlerr.FeatureNotSupported,
				"column %q of table %q has been added since, with a value for each row", c.Name, now.Name)
		}
	}
	return p, nil
}

// placeDropped maps a dropped column to the column that has its name now, has it created again, or leaves it out.
func (h History) placeDropped(tr *Transition, p *projection, c change.Column, epochs [2]int, s Span) error {
	start, now := h.t.shapeOf(epochs[0]), h.t.Shape()
	restore := s.Restore && origin(h.t.shapeOf(epochs[1]), &c) < 0

	if namesake := columnNamed(now, c.Name); namesake != nil {
		copied, err := h.wasCopied(&c, namesake)
		if err != nil {
			return err
		}
		addedAgain := restore && h.t.lastEpochWith(&c, namesake) < 0
		if !canHold(namesake, &c) || !copied && !addedAgain {
			return errReplaced(now, &c, namesake)
		}
		p.successors[c.AttNum], tr.ReadsDroppedColumn = namesake.AttNum, true
		return nil
	}

	// A column cannot be added to a single partition.
	if restore && len(tr.Members) == 0 && c.TypeName != "" {
		p.types = append(p.types, h.t.Gens[h.t.Epochs[epochs[0]].N-1].Types[origin(start, &c)])
		c.Key, c.Missing, c.Rewrite = false, nil, false
		p.relation.Columns = append(p.relation.Columns, c)
		tr.Missing, tr.ReadsDroppedColumn = append(tr.Missing, c), true
		tr.note(fmt.Sprintf("gets the column %q back, without its domain, default, collation, constraints, indexes and grants", c.Name))
	} else {
		tr.note(fmt.Sprintf("no longer has the column %q, whose values are not restored", c.Name))
	}
	return h.protectLaterColumns(tr, &c, start)
}

// protectLaterColumns keeps a script from erasing the columns to which a dropped column's values may have been moved.
func (h History) protectLaterColumns(tr *Transition, dropped *change.Column, start *change.Relation) error {
	now := h.t.Shape()
	for k, c := range now.Columns {
		if origin(start, &c) >= 0 || columnNamed(start, c.Name) != nil {
			if c.AttNum > dropped.AttNum {
				tr.Protected = append(tr.Protected, k+1)
			}
			continue
		}

		copied, err := h.wasCopied(dropped, &c)
		if err != nil {
			return err
		}
		if copied || c.Key || PrimaryKey(now) == nil {
			return errReplaced(now, dropped, &c)
		}
		tr.Kept[k+1] = true
		tr.note(fmt.Sprintf("keeps the values of the newer column %q, which restored rows lack", c.Name))
	}
	return nil
}

func errReplaced(table *change.Relation, old, newer *change.Column) error {
	return sqlerr.New(sqlerr.FeatureNotSupported,
		"column %q of table %q may have been replaced by the newer column %q, whose values would be lost",
		old.Name, table.Name, newer.Name)
}
