package engine

import (
	"context"
	"errors"

	"foreshadow/sql/catalog"
	"foreshadow/sql/parse"
	"foreshadow/sql/result"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// querySession is a session on a source: it finds out where each statement runs, and prepares it there.
type querySession struct {
	*names    // implements session.Cursors
	*listener // implements session.Notifier
	e         *Engine
	source    *Source
	login     Login
	client    session.Startup
	mirror    *backend
	schema    follower
	times     timeline
	relations knownRelations
	idle      []*shadowStatement // closed ones, the oldest first
	settings  string             // prepared, the fold of all statements without times and constants
	shown     map[uint64]string  // hashes of the requests that this session has been shown
}

var (
	_ session.Session  = (*querySession)(nil)
	_ session.Failer   = (*querySession)(nil)
	_ session.Setting  = (*querySession)(nil)
	_ session.Prepares = (*querySession)(nil)
)

func newQuerySession(e *Engine, src *Source, login Login, m MirrorSession) *querySession {
	mirror := &backend{MirrorSession: m, approver: login.Role == catalog.Approver, member: login.Account != ""}
	n := &names{mirror: mirror, kept: &e.kept, cursors: map[string]*cursor{}, statements: map[string]*prepared{}}
	l := &listener{mirror: mirror, member: login.Account != "", feeds: feeds(e.o, login), stops: map[string]func(){}}
	s := &querySession{names: n, listener: l, e: e, source: src, login: login, mirror: mirror,
		schema: follower{mirror, n, src.Shadow}, times: timeline{mirror, src.Shadow}, shown: map[uint64]string{}}
	s.login.session = s
	return s
}

// checkStartup refuses a session whose startup message sets foreshadow.as_of to what is no time.
func (s *querySession) checkStartup(ctx context.Context, params map[string]string) error {
	if params["options"] == "" && params[asOfSetting] == "" {
		return nil
	}
	now, err := surroundingsOf(ctx, s.mirror)
	if err == nil {
		_, err = s.times.asOf(ctx, now.asOf)
	}
	if sqlerr.Code(err) == sqlerr.InvalidParameterValue {
		return err
	}
	return s.mirror.Sync(ctx) // whether that time is known is a question of the tables
}

// Fail makes the transaction see an error that the mirror has not raised itself.
func (s *querySession) Fail(ctx context.Context) error { return s.mirror.Fail(ctx) }

func (s *querySession) Proxy() *session.Proxy     { return nil }
func (s *querySession) Status() map[string]string { return s.mirror.Status() }

// Settings are those by which the client's values are written.
func (s *querySession) Settings(ctx context.Context) (map[string]string, error) {
	return s.mirror.settings(ctx)
}

func (s *querySession) TxStatus() byte           { return s.mirror.TxStatus() }
func (s *querySession) Notices() []*sqlerr.Error { return s.mirror.Notices() }

// Sync ends the implicit transaction, and with it the cursors that live no longer than their transaction.
func (s *querySession) Sync(ctx context.Context) error {
	if err := errors.Join(s.mirror.endImplicit(ctx), s.mirror.Sync(ctx)); err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx) // what follows is short, and no work for the client
	if err := s.names.sweep(ctx); err != nil {
		return err
	}
	return s.listener.sync(ctx)
}

func (s *querySession) Close() error {
	s.e.clients.Delete(s)
	s.listener.close()
	s.names.close()
	return s.mirror.Close()
}

// maxText, maxWeight and maxListed bound a query string whoever answers it: parsing takes memory and time in
// proportion, and cannot be interrupted. The first is enough for 65,535 parameters, each with a cast.
const (
	maxText   = 2 << 20
	maxWeight = 256 << 10
	maxListed = 100_000
)

// tooLong is PostgreSQL's code for a statement beyond a limit.
func tooLong(sql string) error {
	if len(sql) > maxText {
		return sqlerr.New(sqlerr.StatementTooComplex, "the statement is longer than %d bytes", maxText)
	}
	if len(sql) <= maxWeight {
		return nil
	}
	switch w, listed := parse.Weight(sql); {
	case w > maxWeight:
		return sqlerr.New(sqlerr.StatementTooComplex, "the statement is longer than %d bytes", maxWeight).
			WithDetail("Constants and parameters are not counted.")
	case listed > maxListed:
		return sqlerr.New(sqlerr.StatementTooComplex,
			"the statement has more than %d constants and parameters", maxListed)
	}
	return nil
}

// Parse splits a query string and checks the syntax of all of it. One that a kept statement has needs neither.
func (s *querySession) Parse(ctx context.Context, sql string) ([]session.Text, error) {
	if !s.mirror.temporary && s.keeps(sql) {
		return []session.Text{{SQL: sql}}, nil
	}
	if err := tooLong(sql); err != nil {
		return nil, err
	}
	texts, err := parse.Split(sql, s.mirror.meant(sql))
	if err == nil && needBlock(texts) {
		err = s.mirror.beginImplicit(ctx)
	}
	return texts, err
}

// needBlock says that the statements of one query string need the transaction block in which PostgreSQL runs them. Where
// they control blocks themselves, they have theirs.
func needBlock(texts []session.Text) bool {
	if len(texts) < 2 {
		return false
	}
	for _, t := range texts {
		p, _ := t.Parsed.(*parse.Plain)
		if controls, lasting := rewrite.Block(p.Tree); controls || lasting {
			return !controls
		}
	}
	return false
}

// Prepare routes one statement: our own, a query over shadow relations, or one for the mirror.
func (s *querySession) Prepare(ctx context.Context, t session.Text, oids []uint32) (st session.Statement, err error) {
	err = s.schema.current(ctx, func() (err error) {
		st, err = s.prepare(ctx, t, oids)
		return parse.Shift(err, t.Offset)
	})
	return st, err
}

func (s *querySession) prepare(ctx context.Context, t session.Text, oids []uint32) (session.Statement, error) {
	if err := tooLong(t.SQL); err != nil {
		return nil, err
	}
	if t.Parsed == nil && !s.mirror.temporary {
		if st, err := s.reuse(ctx, t, oids); st != nil || err != nil {
			return st, err
		}
	}
	plain, err := s.read(t)
	if err != nil {
		return nil, err
	}
	if plain.Own == nil {
		t.Parsed = plain
		return s.prepareRouted(ctx, t, oids, nil)
	}
	h := handlerOf(plain.Own)
	if h.check != nil {
		err = h.check()
	}
	return &ownStatement{handler: h, s: s, text: t.SQL, offset: t.Offset}, err
}

// read gives what Parse has read of a text, or reads it again: a statement that is prepared uses its tree up.
func (s *querySession) read(t session.Text) (*parse.Plain, error) {
	if p, ok := t.Parsed.(*parse.Plain); ok && (p.Own != nil || p.Tree != nil) {
		return p, nil
	}
	return parse.Read(t.SQL, s.mirror.meant(t.SQL))
}

// column is a result column of a statement of our own.
func column(name string, oid uint32, size int16) result.Field {
	return result.Field{Name: name, TypeOID: oid, TypeSize: size, TypMod: -1}
}
