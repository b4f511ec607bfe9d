package builder

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/orchestrator/builder/masking"
	"foreshadow/agent/orchestrator/builder/objects"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/restore"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

// setExpected decides which definition each object must have in the end. An object that the primary has not changed
// stays as it is in the instance, where it may be masked, closed, omitted or generated.
func (u *update) setExpected(instance []catalog.Object) error {
	built := objects.ByTitle(u.Built.Objects)
	target := objects.ByTitle(u.target)
	actual := objects.ByTitle(instance)
	for _, o := range slices.Concat(u.target, instance) {
		title := o.Title()
		if built[title].Hash == target[title].Hash {
			u.expected[title] = actual[title].Hash
			continue
		}

		u.expected[title] = target[title].Hash
		if _, holdsData := objects.IDOf(o.Signature); holdsData && actual[title].Hash != built[title].Hash {
			return fmt.Errorf("%s was changed in the instance too", title)
		}
	}

	u.restrictsCode = len(u.primary.excluded) > 0 || slices.ContainsFunc(slices.Concat(u.target, instance), u.mayHideRows)
	return nil
}

// mayHideRows reports whether an object makes a build check or restrict views and functions.
func (u *update) mayHideRows(o catalog.Object) bool {
	mayBeTimeGate := o.IsCode && !u.Config.Horizon.IsZero() && !strings.Contains(o.Definition, "\n RETURNS trigger\n")
	return o.Kind == "policy" || o.Kind == "missing type" || mayBeTimeGate && masking.ReadsClock(o.Definition, nil)
}

// moveData drops and renames tables, columns and sequences by their identity on the primary.
func (u *update) moveData(ctx context.Context, instance []catalog.Object) error {
	actual := objects.ByTitle(instance)
	var drops, renames []string
	for _, old := range u.Built.Objects {
		id, holdsData := objects.IDOf(old)
		now, exists := u.current[id]
		o := actual[old.Title()]
		rename := "ALTER TABLE IF EXISTS " + o.Relation + " RENAME "
		switch {
		case !holdsData:
		case !exists || u.reloaded[id.OID]:
			drops = append(drops, o.Drop)
		case old.Column != now.Column:
			renames = append(renames, rename+quote.Ident(old.Column)+" TO "+quote.Ident(now.Column))
		case old.Column == "" && old.Name != now.Name:
			renames = append(renames, rename+"TO "+quote.Ident(now.RelationName))
		}
	}

	slices.Reverse(renames) // columns before their tables
	return describe("tables", restore.Exec(ctx, u.filler.PgConn(), slices.Concat(drops, renames)...))
}

// dropOutdated drops the objects without data that the primary has dropped, or that cannot be altered.
func (u *update) dropOutdated(ctx context.Context, instance []catalog.Object) error {
	for _, o := range slices.Backward(instance) {
		_, holdsData := objects.IDOf(o.Signature)
		expected := u.expected[o.Title()]
		isAltered := expected != "" && o.Alter != ""
		if holdsData || isAltered || o.Hash == expected {
			continue
		}
		if err := u.run(ctx, o, o.Drop); err != nil {
			return err
		}
	}
	return nil
}

// create creates or alters the objects that differ, and loads the new tables before they get their constraints.
func (u *update) create(ctx context.Context, instance []catalog.Object) error {
	actual := objects.ByTitle(instance)
	analyze := map[string]bool{}
	for i, o := range u.target {
		existing, exists := actual[o.Title()]
		if o.Hash != u.expected[o.Title()] || o.Hash == existing.Hash {
			continue
		}
		if obstacle := u.obstacle(o, exists); obstacle != "" {
			return fmt.Errorf("%s %s", o.Title(), obstacle)
		}
		if err := u.run(ctx, o, u.statement(o, exists)); err != nil {
			return err
		}

		if o.Kind == "column" && u.reloaded[o.OID] && isLastColumn(u.target[i:]) {
			if err := u.load(ctx, o); err != nil {
				return describe(o.Table, err)
			}
		}
		if (o.Kind == "column" || o.Kind == "index") && !u.isSampled(o) {
			analyze["ANALYZE "+o.Relation] = true
		}
	}
	return describe("statistics", restore.Exec(ctx, u.filler.PgConn(), slices.Sorted(maps.Keys(analyze))...))
}

// isLastColumn reports whether the first object is followed by no column of its table.
func isLastColumn(list []catalog.Object) bool {
	return len(list) == 1 || list[1].Kind != "column" || list[1].OID != list[0].OID
}

// isSampled reports whether the statistics of an object's table may describe more rows than the table has.
func (u *update) isSampled(o catalog.Object) bool {
	return u.Config.DataSeed.Fidelity == plan.FidelitySample && !u.reloaded[o.OID]
}

// obstacle returns why only a build can create an object, or "".
func (u *update) obstacle(o catalog.Object, exists bool) string {
	_, hadData := u.previous[objects.DataID{OID: o.OID, Number: o.Number}]
	isNewColumn := o.Kind == "column" && !exists && !u.reloaded[o.OID]
	usesObject := func(d catalog.Object) bool { return d.Kind == "default" && strings.Contains(d.Definition, o.Name) }
	switch {
	case strings.HasSuffix(o.Definition, "OWNED BY NONE") && slices.ContainsFunc(u.target, usesObject):
		return "needs the primary's value"
	case o.Drop == "":
		return "cannot be changed in place"
	case isNewColumn && hadData:
		return "would lose its values"
	case o.IsCode && u.restrictsCode:
		return "may affect which rows are visible"
	case (o.Kind == "index" || o.Kind == "constraint") && u.isSampled(o):
		return "needs the statistics of the full table"
	case u.masker == nil:
		return ""
	case isNewColumn && o.Missing != nil && u.masker.Mask(o.Table, o.Column, *o.Missing) != *o.Missing,
		u.masker.Definition(o.Definition) != o.Definition:
		return "contains a masked value"
	}
	return ""
}

func (u *update) statement(o catalog.Object, exists bool) string {
	switch {
	case exists && o.Alter != "":
		return o.Alter
	case o.Missing != nil && !u.reloaded[o.OID]:
		return fmt.Sprintf("%s DEFAULT %s; ALTER TABLE %s ALTER %s DROP DEFAULT", o.Definition, quote.Literal(*o.Missing),
			o.Relation, quote.Ident(o.Column))
	}
	return o.Definition
}

// run changes an object. The superuser sets only owners and privileges, which evaluates no expressions.
func (u *update) run(ctx context.Context, o catalog.Object, sql string) error {
	conn := u.filler
	if o.Kind == "access to" {
		conn = u.admin
	}
	return describe(o.Title(), restore.Exec(ctx, conn.PgConn(), catalog.ObjectSettings, sql))
}

// describe names the object of an error, which may be nil, and removes row values from it.
func describe(object string, err error) error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && e.Code == sqlerr.SyntaxError { // see catalog.Object.Definition
		return fmt.Errorf("%s cannot be changed in place", object)
	}
	return fmt.Errorf("update %s: %s", object, restore.Failure{Err: err}.Reason())
}

// verify compares the instance's final schema with the expected one.
func (u *update) verify(instance []catalog.Object) error {
	actual := objects.ByTitle(instance)
	for _, title := range slices.AppendSeq(slices.Sorted(maps.Keys(u.expected)), maps.Keys(actual)) {
		if actual[title].Hash != u.expected[title] {
			return fmt.Errorf("%s cannot be changed in place", title)
		}
	}
	return nil
}
