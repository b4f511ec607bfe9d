package engine

import (
	"context"
	"errors"
	"maps"
	"slices"
	"unicode/utf8"

	"foreshadow/sql/ast"
	"foreshadow/sql/parse"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// parsed is a PostgreSQL statement to be prepared. oids are the parameter types given by the client.
type parsed struct {
	text  session.Text
	plain *parse.Plain
	q     *rewrite.Query
	oids  []uint32
	given map[ast.Period]span // resolved times, set when the statement is re-prepared with its parameters
}

// inner returns the query nested in the statement.
func (p *parsed) inner() session.Text {
	tree, start, end := p.q.Inner()
	periods := map[int]ast.Period{}
	for at, period := range p.plain.Periods {
		periods[at-start] = period
	}
	offset := p.text.Offset + utf8.RuneCountInString(p.text.SQL[:start])
	plain := &parse.Plain{SQL: p.plain.SQL[start:end], Meant: p.plain.Meant[start:end], Tree: tree, Periods: periods}
	return session.Text{SQL: p.text.SQL[start:end], Offset: offset, Parsed: plain}
}

// resolution holds what has been resolved so far of a statement's names.
type resolution struct {
	sessionContext
	relations map[string]*resolvedRelation // nil until looked up
	schemas   map[int]string               // schemas of unqualified captured tables and views, by byte offset
	captured  bool                         // the statement uses captured tables or the agent's relations
	private   bool                         // the statement modifies only temporary objects
	inline    bool                         // functions in FROM are to be replaced with their bodies
	past      *tableHistory                // historical table definitions; nil until looked up
}

// prepareRouted prepares a PostgreSQL statement for the target that route selects.
func (s *querySession) prepareRouted(
	ctx context.Context, t session.Text, oids []uint32, given map[ast.Period]span,
) (session.Statement, error) {
	if s.mirror.temporary {
		s.resolver.known = knownRelations{}
	} else if given == nil {
		if st, err := s.cache.reuse(ctx, t, oids); st != nil || err != nil {
			return st, err
		}
	}
	st, err := s.prepareAnew(ctx, t, oids, given, false)
	if errors.As(err, new(readsTables)) {
		return s.prepareAnew(ctx, t, oids, given, true)
	}
	return st, err
}

func (s *querySession) prepareAnew(
	ctx context.Context, t session.Text, oids []uint32, given map[ast.Period]span, inline bool,
) (session.Statement, error) {
	p, err := s.parsed(t)
	if err != nil {
		return nil, err
	}
	p.oids, p.given = oids, given
	m := &resolution{inline: inline && p.q.Kind != rewrite.Write}
	r := route(p, m)
	if r.to != postgres && s.mirror.TxStatus() == 'E' {
		return nil, errAborted
	}

	for ; r.to == undecided; r = route(p, m) {
		if err := s.resolver.lookUpMore(ctx, p, m); err != nil {
			return nil, err
		}
	}
	if err := s.names.prepare(p.q.PreparedName()); err != nil {
		return nil, err
	}
	s.e.o.Log.Debug("statement routed", "to", r.to, "because", r.why)
	if r.to != nested && asksActivity(p.q) {
		s.mirror.notice(noticeActivity)
	}

	switch r.to {
	case postgres:
		return s.prepareAsIs(ctx, p)
	case temporary, filled:
		return s.prepareTemporary(ctx, p, r.to == filled)
	case nested:
		return s.prepareNested(ctx, p, m)
	case duckDB:
		return s.prepareQuery(ctx, p, m)
	}
	return nil, r.err
}

// parsed analyzes a statement, consuming its parse tree.
func (s *querySession) parsed(t session.Text) (*parsed, error) {
	plain, err := s.read(t)
	if err != nil {
		return nil, err
	}
	q, err := rewrite.Read(plain.Tree, plain.Meant, plain.Periods)
	plain.Tree = nil
	return &parsed{text: t, plain: plain, q: q}, err
}

// resolver looks up the relations that a session's statements name.
type resolver struct {
	mirror *backend
	times  timeline
	known  knownRelations
}

// lookUpMore resolves the statement's current names on the first call, and their history on the second.
func (s *resolver) lookUpMore(ctx context.Context, p *parsed, m *resolution) (err error) {
	if m.relations != nil {
		m.past, err = s.lookUpPast(ctx, p, m)
		return err
	}
	if p.q.Kind == rewrite.Write {
		change, _ := p.q.Change()
		if m.private, err = areTemporary(ctx, s.mirror, change.Of); err != nil || !m.private {
			m.relations = map[string]*resolvedRelation{}
			return err
		}
	}
	if m.sessionContext, err = sessionContextOf(ctx, s.mirror); err != nil {
		return err
	}

	names := slices.Clone(p.q.Relations())
	if m.relations, err = s.known.resolve(ctx, s.mirror, p.q, m.key); err != nil {
		return err
	}
	if m.inline && p.q.Kind == rewrite.Select {
		if err := s.inline(ctx, p.q, m); err != nil {
			return err
		}
	}

	m.schemas = map[int]string{}
	for _, n := range names {
		if found := m.relations[n.Key()]; n.Schema == "" && !found.system {
			m.schemas[n.Location] = found.Schema
		}
	}
	m.captured = p.q.CallsForeshadow() || m.inline
	for _, n := range p.q.Relations() {
		m.captured = m.captured || !m.relations[n.Key()].system
	}
	return nil
}

func (s *resolver) lookUpPast(ctx context.Context, p *parsed, m *resolution) (*tableHistory, error) {
	at, err := s.times.asOf(ctx, m.asOf)
	if err != nil {
		return nil, err
	}
	spans := p.given
	if spans == nil {
		if spans, err = s.times.spansNow(ctx, periodsOf(p.plain)); err != nil {
			return nil, err
		}
	}
	spans[ast.Period{}] = span{To: at}
	return s.times.historyOf(ctx, p.q, m.relations, m.path, spans)
}

// prepareAsIs prepares a statement for the mirror, unless it names a shadow cursor or prepared statement.
func (s *querySession) prepareAsIs(ctx context.Context, p *parsed) (session.Statement, error) {
	if err := s.listener.check(p.q); err != nil {
		return nil, err
	}
	s.names.ending = s.names.ending || p.q.MayCloseCursors()
	if f, ok := p.q.Fetch(); ok {
		return s.prepareFetch(ctx, p, f)
	}
	if name, explained, ok := p.q.Executed(); ok {
		return s.prepareExecute(ctx, p, name, explained)
	}
	if sql, ok := p.q.ReadWrite(); ok && s.mirror.atTransactionStart() {
		return s.prepareBegin(ctx, p.text, sql)
	}
	return s.prepareChecked(ctx, p)
}

// prepareChecked prepares a statement on the mirror, unless it calls a function that writes or reads tables.
func (s *querySession) prepareChecked(ctx context.Context, p *parsed) (session.Statement, error) {
	sql := ""
	if p.q.Kind == rewrite.Select {
		sql = p.plain.SQL
	}
	if err := checkFunctions(ctx, s.mirror, p.q.Functions(), sql, p.oids); err != nil {
		return nil, err
	}
	st, err := s.prepareMirror(ctx, session.Text{SQL: p.plain.SQL, Offset: p.text.Offset}, p.oids)
	if err != nil {
		return nil, err
	}
	if v, ok := p.q.SetTo(asOfSetting); ok {
		st.check = func(ctx context.Context) error { _, err := readSetting(ctx, s.mirror, v); return err }
	}
	if v, ok := p.q.SetTo(expiresSetting); ok {
		st.check = func(ctx context.Context) error { _, err := readLifetime(ctx, s.mirror, v); return err }
	}
	st.bare, st.local = p.q.Constant(), p.q.Local()
	return s.prepareSignalling(ctx, p, st)
}

// prepareNested prepares COPY, DECLARE, PREPARE or EXPLAIN over captured tables.
func (s *querySession) prepareNested(ctx context.Context, p *parsed, m *resolution) (session.Statement, error) {
	if copied, ok, err := p.q.Copy(); err != nil {
		return nil, err
	} else if ok {
		return s.prepareCopy(ctx, p, copied, m)
	}
	if d, ok := p.q.Declared(); ok {
		return s.prepareDeclare(ctx, p, d)
	}
	if p.q.PreparedName() == "" {
		return s.prepareExplain(ctx, p)
	}
	types, err := p.q.Arguments()
	query := p.inner()
	h := prepareStatement(p.q.PreparedName(), types, query, query.Offset-p.text.Offset)
	return &foreshadowStatement{handler: h, s: s, text: p.text.SQL, offset: p.text.Offset}, err
}

// prepareInner prepares a nested query. Error positions are relative to the outer statement.
func (s *querySession) prepareInner(ctx context.Context, p *parsed, query session.Text) (session.Statement, error) {
	st, err := s.prepareRouted(ctx, query, p.oids, nil)
	return st, parse.Shift(err, query.Offset-p.text.Offset)
}

// longText is the length from which preparing a statement may take long enough to need statement_timeout.
const longText = 8 << 10

func (s *querySession) prepareQuery(ctx context.Context, p *parsed, m *resolution) (session.Statement, error) {
	rule := noTimeout
	if len(p.text.SQL) > longText {
		rule = anyTimeout
	}
	timed, cancel, err := rule.apply(ctx, s.mirror)
	if err != nil {
		return nil, err
	}
	defer cancel()

	st, err := s.prepareShadow(timed, p, m)
	if err != nil && timed.Err() != nil {
		err = sqlerr.From(timed.Err())
	}
	if err != nil {
		return nil, err
	}
	if s.schema.outdated(ctx, st) {
		_ = st.Close() // it has not run
		return s.prepareRouted(ctx, p.text, p.oids, p.given)
	}

	timeless := p.given == nil && m.asOf == nil && len(p.plain.Periods) == 0 && !relativeTime.MatchString(p.text.SQL)
	if timeless && !s.mirror.temporary {
		st.key, st.asked = m.key, p.oids
	}
	return st, nil
}

// periodsOf returns the distinct periods in text order.
func periodsOf(plain *parse.Plain) []ast.Period {
	var out []ast.Period
	for _, at := range slices.Sorted(maps.Keys(plain.Periods)) {
		if p := plain.Periods[at]; !slices.Contains(out, p) {
			out = append(out, p)
		}
	}
	return out
}
