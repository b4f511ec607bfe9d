package engine

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"foreshadow/sql/ast"
	"foreshadow/sql/parse"
	"foreshadow/sql/result"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// shadowStatement is a SELECT over relations of the shadow. The mirror has analysed it, checks its privileges and
// computes its constants each time it runs; DuckDB runs the translation, or PostgreSQL the statement over copied
// rows.
type shadowStatement struct {
	s         *querySession
	text      session.Text
	q         *rewrite.Query
	relations map[string]*rewrite.Relation
	history   *past
	periods   []ast.Period // in the order in which fold computes their times
	computed  int          // how many times that are
	analysed  string       // the statement itself, as the mirror is given it: with the schemas of its tables
	analysis  string       // that, prepared on the mirror: it is bound to check the privileges, and not run
	secured   string       // tells whether row-level security is active for one of its tables; "" if none can have any
	params    []uint32
	fields    []result.Field
	types     map[uint32]rewrite.Type
	fold      fold            // for the translation
	fallback  *fallbackQuery  // once it was needed
	own       map[string]bool // names in it that stand for versions of the primary's users
	bare      *fold           // without constants, once one of them failed
	refusal   error           // why there is no translation; nil if there is one
	key       string          // of the surroundings that it was prepared in; "" if it is not to be used again
	asked     []uint32        // the types that it was prepared with
	schema    int             // the mirror's copy that it was prepared with
	names     string          // the schemas and the role that it was prepared with
}

// prepareShadow has the mirror analyse the statement and refuses early what cannot be translated.
func (s *querySession) prepareShadow(ctx context.Context, p *parsed, m *meaning) (*shadowStatement, error) {
	tr := m.past
	st := &shadowStatement{s: s, text: p.text, q: p.q, relations: map[string]*rewrite.Relation{}, history: tr,
		periods: periodsOf(p.plain), schema: s.mirror.Schema(ctx), names: m.names}
	free := map[uint32]bool{} // of policies
	for key, n := range m.relations {
		if !n.system && n.viewDefinition == "" {
			st.relations[key] = n.Relation
			free[n.OID] = !n.policies
		}
	}
	if len(tr.relations) == 0 {
		p.q.NameTables(st.relations)
	}
	omitted := p.q.OmitPlaces()
	var err error
	text := qualify(p.plain.SQL, m.schemas)
	if len(tr.bodies) > 0 {
		if text.sql, err = rewrite.Replaced(p.plain.Meant, tr.bodies, m.schemas); err != nil {
			return nil, err
		}
		text.placed = unplaced
	}
	st.analysed = text.sql
	st.analysis, st.params, st.fields, err = s.mirror.prepareQualified(ctx, text, timeParams(p.plain, p.oids))
	if err != nil {
		return nil, tr.hinted(err, err)
	}
	st.secured = s.secured(slices.DeleteFunc(st.tables(), func(r *rewrite.Relation) bool { return free[r.OID] }))
	if err := st.complete(ctx); err != nil {
		st.forget()
		return nil, err
	}
	if omitted {
		s.mirror.notice(sqlerr.Notice("system column \"ctid\" is NULL here: the primary does not replicate it"))
	}
	return st, nil
}

// complete finds the types of columns and constants, tries the translation, and prepares what the mirror computes.
func (st *shadowStatement) complete(ctx context.Context) error {
	var oids []uint32
	for _, f := range st.fields {
		oids = append(oids, f.TypeOID)
	}
	for _, rel := range st.tables() {
		for _, c := range rel.Columns {
			oids = append(oids, c.OID)
		}
	}
	var err error
	if st.types, err = st.s.relations.describe(ctx, st.s.mirror, oids); err != nil {
		return err
	}
	for i, f := range st.fields {
		t := st.types[f.TypeOID]
		st.fields[i].Enum = t.Enum || t.Equal == rewrite.ByLowerCase
	}
	constants, err := st.q.Constants(ctx)
	if err != nil {
		return err
	}
	if st.fold.constants, err = st.typed(ctx, constants); err != nil {
		return err
	}
	if st.own, err = st.ownVersions(ctx); err == nil && len(st.own) > 0 {
		err = checkFunctions(ctx, st.s.mirror, st.q.Functions(), st.analysed, st.params)
	}
	if err != nil {
		return err
	}
	plan, err := st.q.Translate(st.input(ctx, &st.fold))
	switch d := routeTranslated(err); d.to {
	case duckDB:
		st.fold, err = st.compute(ctx, plan.Constants)
	case fallback:
		st.refusal = err
		st.fallback, err = st.prepareFallback(ctx, err)
	}
	return err
}

// input is what is known of the statement before it runs.
func (st *shadowStatement) input(ctx context.Context, f *fold) rewrite.Input {
	for _, rel := range st.tables() {
		if rel.Schema == "foreshadow" {
			continue
		}
		kept := st.s.source.Shadow.AsText(rel.OID)
		for i := range rel.Columns {
			rel.Columns[i].Kept = slices.Contains(kept, rel.Columns[i].Name)
		}
	}
	return rewrite.Input{Relations: st.relations, Types: st.types, Historical: st.history.relations, Fields: st.fields,
		Constants: f.constants, ISODates: true, Plain: true, Dollars: true,
		Own: st.own, Interrupted: ctx.Err}
}

// tables are all relations that the statement reads, as they are now and as they were.
func (st *shadowStatement) tables() []*rewrite.Relation {
	return slices.Concat(slices.Collect(maps.Values(st.relations)), slices.Collect(maps.Values(st.history.relations)))
}

// maxItems is how many columns are described at once; PostgreSQL has room for 1,664.
const maxItems = 1600

// typed asks the mirror for the types of constant expressions, but for those of bare parameters, which are known.
func (st *shadowStatement) typed(ctx context.Context, sql []string) ([]rewrite.Constant, error) {
	out := make([]rewrite.Constant, len(sql))
	var asked []int
	for i, text := range sql {
		out[i] = rewrite.Constant{SQL: text, TypMod: -1}
		n, err := strconv.Atoi(strings.TrimPrefix(text, "$"))
		if err == nil && text[0] == '$' && n <= len(st.params) && st.params[n-1] < rewrite.FirstUserOID {
			out[i].OID = st.params[n-1]
			continue
		}
		asked = append(asked, i)
	}
	for some := range slices.Chunk(asked, maxItems) {
		items := make([]string, len(some))
		for i, at := range some {
			items[i] = sql[at]
		}
		fields, err := st.s.mirror.fieldsOf(ctx, "SELECT "+strings.Join(items, ", "), st.params)
		if err != nil {
			return nil, err
		}
		for i, f := range fields {
			out[some[i]].OID, out[some[i]].TypMod = f.TypeOID, f.TypMod
		}
	}
	return out, nil
}

var paramPattern = regexp.MustCompile(`\$(\d+)`)

// timeParams gives type text to parameters that stand in FOR SYSTEM_TIME alone, as PostgreSQL does not see them there.
func timeParams(plain *parse.Plain, oids []uint32) []uint32 {
	out := slices.Clone(oids)
	for _, p := range plain.Periods {
		for _, m := range paramPattern.FindAllStringSubmatch(p.From+" "+p.To, -1) {
			n, err := strconv.Atoi(m[1])
			if err != nil || n < 1 || n > 65535 || strings.Contains(plain.SQL, m[0]) {
				continue
			}
			for len(out) < n {
				out = append(out, 0)
			}
			if out[n-1] == 0 {
				out[n-1] = types.Text
			}
		}
	}
	return out
}

func (st *shadowStatement) Params() []uint32       { return st.params }
func (st *shadowStatement) Fields() []result.Field { return st.fields }

// Close keeps the statement for the next one with its text, or forgets it.
func (st *shadowStatement) Close() error {
	if st.key == "" {
		st.forget()
		return nil
	}
	st.s.keep(st)
	return nil
}

// forget forgets what was prepared on the mirror.
func (st *shadowStatement) forget() {
	names := []string{st.analysis, st.fold.name, st.secured}
	if st.fallback != nil {
		names = append(names, st.fallback.name, st.fallback.fold.name)
	}
	if st.bare != nil {
		names = append(names, st.bare.name)
	}
	for _, name := range names {
		if name != "" && name != st.s.settings {
			st.s.mirror.Deallocate(name)
		}
	}
}

func (st *shadowStatement) Bind(_ context.Context, params []session.Param, formats []int16) (session.Portal, error) {
	if st.s.mirror.TxStatus() == 'E' {
		return nil, errAborted
	}
	if len(params) != len(st.params) {
		return nil, errParams(len(params), len(st.params))
	}
	return &shadowPortal{st: st, params: params, formats: formats}, nil
}

// anew prepares the statement again if the schema is not the one that it was prepared with, or its names are looked up
// elsewhere by now.
func (st *shadowStatement) anew(ctx context.Context) error {
	if slices.Contains(st.q.Functions(), rewrite.FunctionName{Schema: "foreshadow", Name: "assess_ddl"}) {
		st.s.schema.latest(ctx)
	}
	if !st.s.schema.outdated(ctx, st) && st.s.mirror.Schema(ctx) == st.schema {
		now, err := surroundingsOf(ctx, st.s.mirror)
		if err != nil || now.names == st.names {
			return err
		}
	}
	return st.replace(ctx, nil)
}

// again prepares the statement anew if its times are others than when it was prepared and its tables were others then.
func (st *shadowStatement) again(ctx context.Context, spans map[ast.Period]span) (bool, error) {
	if maps.Equal(spans, st.history.spans) {
		return false, nil
	}
	tr, err := st.s.times.historyOf(ctx, st.q, st.history.rels, st.history.path, spans)
	if err != nil {
		return false, err
	}
	if slices.Equal(tr.shapes, st.history.shapes) {
		st.history.spans = spans
		return false, nil
	}
	return true, st.replace(ctx, maps.Clone(spans))
}

// replace prepares the statement anew, for times that may be known. As in PostgreSQL, its columns must stay the same.
func (st *shadowStatement) replace(ctx context.Context, spans map[ast.Period]span) error {
	prepared, err := st.s.prepareRouted(ctx, st.text, st.params, spans)
	if err != nil {
		return err
	}
	fresh, ok := prepared.(*shadowStatement)
	same := ok && slices.Equal(fresh.params, st.params) &&
		slices.EqualFunc(fresh.fields, st.fields, func(a, b result.Field) bool {
			return a.Name == b.Name && a.TypeOID == b.TypeOID && a.TypMod == b.TypMod
		})
	if !same {
		_ = prepared.Close()
		return session.ErrResultType
	}
	st.forget()
	*st = *fresh
	return nil
}

// maxIdle bounds the statements that a session keeps though nobody holds them.
const maxIdle = 16

// relativeTime finds texts with literals that PostgreSQL may read as another value later, such as 'today': they are
// read when a statement is prepared. What is written with escapes could be one of them.
var relativeTime = regexp.MustCompile(`(?i)today|tomorrow|yesterday|now([^(]|$)|timetz|time\s+with|\\|u&`)

// reuse gives a statement of the same text that nobody holds any more, if all that it was prepared from is as it was
// then. Clients that prepare each time, or send the same text again, are answered as if they had kept the statement.
func (s *querySession) reuse(ctx context.Context, t session.Text, oids []uint32) (session.Statement, error) {
	i := slices.IndexFunc(s.idle, func(st *shadowStatement) bool {
		return st.text.SQL == t.SQL && slices.Equal(st.asked, oids)
	})
	if i < 0 {
		return nil, nil
	}
	st := s.idle[i]
	now, err := surroundingsOf(ctx, s.mirror)
	if err != nil {
		return nil, err
	}
	s.idle = slices.Delete(s.idle, i, i+1)
	if now.asOf != nil || now.key != st.key || s.schema.renamed(ctx, st.relations) {
		st.forget()
		return nil, nil
	}
	st.text = t
	return st, nil
}

// keeps says that a kept statement has a text, which is then a single one. How it is split does not hang on a setting.
func (s *querySession) keeps(sql string) bool {
	return !strings.ContainsAny(sql, `;\`) &&
		slices.ContainsFunc(s.idle, func(st *shadowStatement) bool { return st.text.SQL == sql })
}

func (s *querySession) keep(st *shadowStatement) {
	s.idle = append(s.idle, st)
	if len(s.idle) > maxIdle {
		s.idle[0].forget()
		s.idle = slices.Delete(s.idle, 0, 1)
	}
}
