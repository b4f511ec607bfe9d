package engine

import (
	"context"
	"slices"

	"foreshadow/sql/history"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/sqlerr"
)

func (s *Source) exclusions() history.Exclusions {
	if s.Excluded == nil {
		return nil
	}
	return s.Excluded()
}

// checkNotExcluded rejects a read of excluded values, also from history that is older than the exclusion.
func checkNotExcluded(all history.Exclusions, u rewrite.Use) error {
	for _, e := range all {
		if e.OID != u.Relation.OID || e.Inherited && u.Only {
			continue
		}

		place := slices.IndexFunc(u.Relation.Columns, func(c rewrite.Column) bool { return c.Name == e.Column })
		var err *sqlerr.Error
		switch {
		case e.Number == 0 && e.Inherited:
			err = sqlerr.New(sqlerr.FeatureNotSupported, "a partition or child of table \"%s\" is excluded", u.Relation.Name)
		case e.Number == 0:
			err = sqlerr.New(sqlerr.FeatureNotSupported, "table \"%s\" is excluded", u.Relation.Name)
		case place >= 0 && u.Read[place]:
			err = sqlerr.New(sqlerr.FeatureNotSupported, "column \"%s\" of table \"%s\" is excluded", e.Column, u.Relation.Name)
		default:
			continue
		}
		return err.WithDetail("The setting source.exclude keeps its values out of the agent.").
			WithHint("Leave it out of the query, or query the primary.")
	}
	return nil
}

// reportExcludedColumns explains the columns that a table's history lacks.
func (l timeline) reportExcludedColumns(ctx context.Context, shape *history.Shape) error {
	names := map[int16]string{} // the latest name of each column
	own := l.excluded().Of(shape.OID)
	for _, e := range own {
		names[e.Number] = e.Column
	}

	var notices []*sqlerr.Error
	for _, e := range own {
		if e.Number != 0 {
			notices = append(notices, sqlerr.Notice("column \"%s\" of table \"%s\" is excluded by source.exclude",
				names[e.Number], shape.Name))
		}
	}
	return l.mirror.noticeOnce(ctx, notices...)
}
