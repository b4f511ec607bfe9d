package engine

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"foreshadow/sql/ast"
	"foreshadow/sql/history"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/sqlerr"
)

const hintTime = "Give a time such as '2026-11-01 00:00+00' or a position such as '16/B374D848'."

// pointInTime parses an LSN, or a timestamp with PostgreSQL's rules.
func pointInTime(ctx context.Context, mirror *backend, value string) (history.AsOf, error) {
	if lsn, err := history.ParseLSN(value); err == nil {
		return history.AsOf{LSN: lsn}, nil
	}
	micros, err := mirror.value(ctx, "SELECT trunc(extract(epoch FROM $1::timestamptz) * 1000000)", value)
	if err != nil {
		return history.AsOf{}, timeError(err)
	}
	us, err := strconv.ParseInt(text(micros), 10, 64)
	if err != nil {
		return history.AsOf{}, sqlerr.New(sqlerr.InvalidDatetime, "time must be finite").WithHint(hintTime)
	}
	return history.AsOf{Time: time.UnixMicro(us).UTC()}, nil
}

// asOfSetting selects the time that a session reads at. The name also appears in surroundings.sql and settings.sql.
const asOfSetting = "foreshadow.as_of"

// readSetting parses a value of foreshadow.as_of. "" and "now" mean the present.
func readSetting(ctx context.Context, mirror *backend, value string) (history.AsOf, error) {
	if v := strings.TrimSpace(value); v == "" || strings.EqualFold(v, "now") {
		return history.AsOf{}, nil
	}
	at, err := pointInTime(ctx, mirror, value)
	if sqlerr.Code(err) == sqlerr.InvalidDatetime {
		return history.AsOf{}, sqlerr.New(sqlerr.InvalidParameterValue,
			"invalid value for parameter \"foreshadow.as_of\": \"%s\"", value).
			WithHint("%s RESET foreshadow.as_of returns to the present.", hintTime)
	}
	return at, err
}

// span is a point in time (To only) or an interval. A zero To means now, and a zero From the beginning of the history.
type span struct{ From, To history.AsOf }

// timeline resolves points in time and the table definitions at them.
type timeline struct {
	mirror      *backend
	shadow      Shadow
	excluded    func() history.Exclusions
	erasureNote func(oid uint32) string // may be nil
}

// asOf resolves foreshadow.as_of to a position.
func (l timeline) asOf(ctx context.Context, value *string) (history.AsOf, error) {
	at, err := readSetting(ctx, l.mirror, text(value))
	if err != nil || at == (history.AsOf{}) {
		return at, err
	}
	return l.shadow.Moment(ctx, at)
}

// requested reads the AS OF clause of a request. An LSN becomes the agent's position; the planner resolves a time.
func (l timeline) requested(ctx context.Context, value string) (history.AsOf, error) {
	at, err := pointInTime(ctx, l.mirror, value)
	if err != nil || !at.Time.IsZero() {
		return at, err
	}
	return l.shadow.Moment(ctx, at)
}

// timeItems returns expressions that evaluate the periods' times in a format independent of settings.
func timeItems(periods []ast.Period) ([]string, error) {
	var items []string
	for _, p := range periods {
		for _, e := range p.Expressions() {
			text, err := rewrite.ConstantText(e)
			if err != nil {
				return nil, err
			}
			items = append(items, "pg_catalog.to_json((SELECT "+text+")) #>> '{}'")
		}
	}
	return items, nil
}

// spansOf parses the evaluated times, in the order of timeItems.
func (l timeline) spansOf(
	ctx context.Context, periods []ast.Period, values []*string,
) (map[ast.Period]span, error) {
	out := map[ast.Period]span{}
	next := func(expr string) (history.AsOf, error) {
		if expr == "" {
			return history.AsOf{}, nil
		}
		v := values[0]
		values = values[1:]
		if v == nil {
			return history.AsOf{}, sqlerr.New(sqlerr.InvalidDatetime, "time of FOR SYSTEM_TIME must not be null").
				WithHint(hintTime)
		}
		return pointInTime(ctx, l.mirror, *v)
	}

	for _, p := range periods {
		from, err := next(p.From)
		if err != nil {
			return nil, err
		}
		to, err := next(p.To)
		if err != nil {
			return nil, err
		}

		switch {
		case p.Kind != ast.FromTo || to == (history.AsOf{}):
		case to.Time.IsZero():
			to.LSN--
		default:
			to.Time = to.Time.Add(-time.Microsecond)
		}

		at := span{from, to}
		for _, m := range []*history.AsOf{&at.From, &at.To} {
			if *m, err = l.shadow.Moment(ctx, *m); err != nil {
				return nil, err
			}
		}
		out[p] = at
	}
	return out, nil
}

// spansNow evaluates the periods without parameters at prepare time.
func (l timeline) spansNow(ctx context.Context, periods []ast.Period) (map[ast.Period]span, error) {
	fixed := slices.DeleteFunc(slices.Clone(periods), func(p ast.Period) bool {
		return paramPattern.MatchString(p.From + " " + p.To)
	})
	items, err := timeItems(fixed)
	if err != nil {
		return nil, err
	}
	values, err := l.compute(ctx, items)
	if err != nil {
		return nil, timeError(withoutPosition(err))
	}
	return l.spansOf(ctx, fixed, values)
}

func (l timeline) compute(ctx context.Context, items []string) ([]*string, error) {
	if len(items) == 0 {
		return nil, nil
	}
	name, _, _, err := l.mirror.Prepare(ctx, listOf(items), nil)
	if err != nil {
		return nil, err
	}
	defer l.mirror.Deallocate(name)
	rows, err := l.mirror.Execute(ctx, name, nil, nil, nil)
	if err != nil {
		return nil, err
	}
	values, err := firstColumn(ctx, rows)
	if err == nil && len(values) != len(items) {
		err = sqlerr.New(sqlerr.Internal, "the private PostgreSQL server did not compute the times")
	}
	return values, err
}

// timeError adds a hint about valid times to a data exception.
func timeError(err error) error {
	if !strings.HasPrefix(sqlerr.Code(err), "22") {
		return err
	}
	e := sqlerr.From(err).WithHint(hintTime).At(0)
	e.Code = sqlerr.InvalidDatetime
	return e
}

// horizon parses an interval with PostgreSQL's rules and returns its length from now, in UTC. "" returns 0.
func horizon(ctx context.Context, mirror *backend, interval string) (time.Duration, error) {
	if interval == "" {
		return 0, nil
	}
	micros, err := mirror.value(ctx, "SELECT trunc(extract(epoch FROM utc + $1::interval - utc) * 1000000) "+
		"FROM (SELECT now() AT TIME ZONE 'UTC') AS t (utc)", interval)
	if err != nil {
		return 0, err
	}
	us, err := strconv.ParseInt(text(micros), 10, 64)
	const most = 100 * 366 * 24 * time.Hour // fits in a time.Duration
	switch {
	case err != nil:
		return 0, sqlerr.New(sqlerr.InvalidParameterValue, "horizon must be finite")
	case us <= 0:
		return 0, sqlerr.New(sqlerr.InvalidParameterValue, "horizon must be positive")
	case us > most.Microseconds():
		return 0, sqlerr.New(sqlerr.InvalidParameterValue, "horizon must be at most 100 years")
	}
	return time.Duration(us) * time.Microsecond, nil
}

// diff implements foreshadow.diff. args are the evaluated table name and two times.
func (l timeline) diff(ctx context.Context, args []*string) (string, error) {
	name, err := tableNamed(ctx, l.mirror, text(args[0]))
	if err != nil {
		return "", err
	}
	rels := map[string]*resolvedRelation{name.Key(): {}}
	if err := lookUp(ctx, l.mirror, []string{name.Key()}, rels); err != nil {
		return "", err
	}
	now, err := sessionContextOf(ctx, l.mirror)
	if err != nil {
		return "", err
	}
	var at [2]history.AsOf
	var shapes [2]*history.Shape
	var columns []int16
	for i := range at {
		if at[i], err = pointInTime(ctx, l.mirror, text(args[1+i])); err != nil {
			return "", err
		}
		if at[i], err = l.shadow.Moment(ctx, at[i]); err != nil {
			return "", err
		}
		if shapes[i], err = l.shapeAt(ctx, name, rels[name.Key()], now.path, at[i]); err != nil {
			return "", err
		}
		if shapes[i] == nil {
			return "", sqlerr.New(sqlerr.UndefinedTable, "relation \"%s\" does not exist", name.Name).
				WithHint("SELECT relation FROM foreshadow.tables lists the captured tables.")
		}
		columns = append(columns, collect(shapes[i].Columns, func(c history.Column) int16 { return c.AttNum })...)
	}
	if shapes[0].OID != shapes[1].OID {
		return "", sqlerr.New(sqlerr.FeatureNotSupported, "\"%s\" was not the same table at both times", name.Name).
			WithDetail("The table was dropped and created again, or renamed.")
	}
	if err := mayRead(ctx, l.mirror, shapes[0].OID, shapes[0].Name, columns); err != nil {
		return "", err
	}

	table := &rewrite.Relation{OID: shapes[1].OID, Name: shapes[1].Name}
	if err := checkNotExcluded(l.excluded(), rewrite.Use{Relation: table}); err != nil {
		return "", err
	}
	if err := l.reportErasure(ctx, table); err != nil {
		return "", err
	}
	if err := l.reportExcludedColumns(ctx, shapes[1]); err != nil {
		return "", err
	}
	return l.shadow.Diff(ctx, shapes[0].OID, at[0], at[1])
}

// tableNamed parses a possibly qualified table name.
func tableNamed(ctx context.Context, mirror *backend, given string) (rewrite.RelationName, error) {
	var parts []string
	parsed, err := mirror.value(ctx, "SELECT pg_catalog.to_json(pg_catalog.parse_ident($1))::text", given)
	if err == nil {
		err = json.Unmarshal([]byte(text(parsed)), &parts)
	}
	if err != nil {
		return rewrite.RelationName{}, err
	}
	switch len(parts) {
	case 1:
		return rewrite.RelationName{Name: parts[0]}, nil
	case 2:
		return rewrite.RelationName{Schema: parts[0], Name: parts[1]}, nil
	}
	return rewrite.RelationName{}, sqlerr.New(sqlerr.InvalidName, "\"%s\" is not a table's name", given).
		WithHint("Write it as in FROM: orders, or public.orders.")
}
