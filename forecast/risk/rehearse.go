package risk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/sqlerr"
)

// Scratch is a copy of the database that a script is meant for, which the script may change as it likes. Errors of
// statements are *sqlerr.Error.
type Scratch interface {
	// Exec runs one statement.
	Exec(ctx context.Context, sql string) error
	// Query asks a question of our own in the session that runs the script.
	Query(ctx context.Context, sql string, args ...string) ([][]*string, error)
	// Copy runs COPY ... FROM STDIN with its data, as a part of the script.
	Copy(ctx context.Context, sql, data string) error
	// Role makes a role of that name until the copy is dropped; the script's own role may not.
	Role(ctx context.Context, name string) error
	// Fill copies rows into the tables, each by COPY ... FROM STDIN, past triggers and foreign keys, and runs what is
	// to follow. It comes before all else.
	Fill(ctx context.Context, copies [][2]string, after []string) error
}

// rehearsalTime and perStatement bound a rehearsal: the copy's tables are small, so what takes longer waits for
// something or does not end.
const (
	rehearsalTime = 30 * time.Second
	perStatement  = 50 * time.Millisecond
)

// rehearsal is a script that is being run on a copy.
type rehearsal struct {
	rules   *classifier
	db      Scratch
	all     *Catalog // every relation that the script touches and has not made, as it was before the script
	start   *snapshot
	now     *snapshot
	names   string // for which the catalog of this moment was asked for, while it holds
	inBlock bool
	stopped string // why no more statements are tried
	doubt   string // the first statement that could not be tried: those after it may miss what it makes
	steps   []Step
}

// Rehearse runs a script on a copy of its database, each statement on what those before it have left there, and tells
// of each what it does: by the rules of Classify with the catalog of that moment, and by what can be seen on the copy.
// The catalog c is that of the whole script's Names before it runs; the relations of all steps are in it afterwards.
func (s *Script) Rehearse(ctx context.Context, db Scratch, c *Catalog) ([]Step, error) {
	trial, cancel := context.WithTimeout(ctx, s.patience())
	defer cancel()
	r := &rehearsal{rules: &classifier{Catalog: c, made: map[string]bool{}}, db: db, all: c}
	for name := range c.Named { // a name that the script has taken from its relation is no longer the user's error
		r.rules.made[name] = true
	}
	r.flush(trial)
	var err error
	if r.start, err = observe(trial, db, nil); err != nil {
		return nil, fmt.Errorf("look at the copy of the database: %w", err)
	}
	r.now = r.start
	for i, at := range s.places() {
		st, told := s.statements[i], len(r.steps)
		if r.stopped == "" {
			err = r.perform(trial, st, at)
		}
		if err != nil && ctx.Err() == nil && trial.Err() != nil {
			err = nil
			r.stopped = fmt.Sprintf("the copy on which the script is tried was not done with it after %.0f s",
				s.patience().Seconds())
		}
		if err == nil && r.stopped != "" && len(r.steps) == told && st.node.GetTransactionStmt() == nil {
			err = r.statement(ctx, st, at)
		}
		if err != nil {
			return nil, err
		}
	}
	r.settle()
	return r.steps, nil
}

// patience is how long a script may run on the copy.
func (s *Script) patience() time.Duration {
	return rehearsalTime + time.Duration(len(s.statements))*perStatement
}

// perform tries one statement in its transaction.
func (r *rehearsal) perform(ctx context.Context, st *statement, at place) error {
	err := r.enter(ctx, st, at)
	if err == nil && st.node.GetTransactionStmt() == nil {
		err = r.statement(ctx, st, at)
	}
	if err == nil && at.last && r.inBlock {
		err = r.end(ctx, "COMMIT")
	}
	return err
}

// worded is an error with the first of its details.
func worded(e *sqlerr.Error) string {
	detail, _, more := strings.Cut(e.Detail, "\n")
	if detail == "" {
		return e.Message
	}
	if more {
		detail += ", ..."
	}
	return e.Message + ": " + strings.TrimSuffix(detail, ".")
}

// statement classifies one statement and tries it, unless nothing is tried any more.
func (r *rehearsal) statement(ctx context.Context, st *statement, at place) error {
	step := Step{Text: st.text, Group: at.group, GivesUp: at.givesUp}
	if r.stopped != "" {
		r.rules.Catalog, r.rules.lost = r.all, true // what the script has made is not known
	} else if err := r.catalog(ctx, st); err != nil {
		return err
	}
	if err := r.rules.classify(st, &step); err != nil {
		return err
	}
	r.keepKnown(&step)
	if r.stopped != "" {
		step.Untried, step.Fails = r.stopped, ""
	} else if err := r.try(ctx, st, at, &step); err != nil {
		step.Untried = "it does not end on a copy of the database"
		r.steps = append(r.steps, step)
		return err
	}
	r.rules.lost = r.rules.lost || step.Fails != "" || r.doubt != ""
	heavy := func(e Effect) bool { return e.Stops() || e.Work() != "metadata" || e.Each != Work{} }
	if !companion(st.node) || step.Fails != "" || len(step.Breaks) > 0 || slices.ContainsFunc(step.Effects, heavy) {
		step.order()
		r.steps = append(r.steps, step)
	}
	return nil
}

// catalog asks for what the catalog says of a statement's names at this moment. Statements about the same tables that
// only change rows share it.
func (r *rehearsal) catalog(ctx context.Context, st *statement) error {
	one := &Script{statements: []*statement{st}}
	relations, types, functions := one.Names()
	names := fmt.Sprint(relations, types, functions)
	if r.names == names && changesRows(st.node) {
		return nil
	}
	c, err := one.facts(ctx, r.db.Query, nil)
	if err != nil {
		return err
	}
	for _, rel := range c.Relations { // the copy has another owner
		rel.Grants = nil
		if was := r.all.relation(rel.OID); was != nil {
			rel.Grants = was.Grants
		}
	}
	r.rules.Catalog, r.names = c, ""
	if changesRows(st.node) {
		r.names = names
	}
	return nil
}

// changesRows says that a statement does nothing else, though triggers may.
func changesRows(n *pg.Node) bool {
	return n.GetInsertStmt() != nil || n.GetUpdateStmt() != nil || n.GetDeleteStmt() != nil || n.GetCopyStmt() != nil
}

// try runs a statement and adds what can be seen of it. One that cannot stand in a transaction is run without.
func (r *rehearsal) try(ctx context.Context, st *statement, at place, step *Step) error {
	if why := elsewhere(st.node); why != "" {
		if drops(st.node) {
			step.Untried = why
		}
		return nil
	}
	err := r.guarded(ctx, st)
	code := sqlerr.Code(err)
	if !at.inside && (code == sqlerr.ActiveTransaction || code == sqlerr.InvalidTransactionTerm) {
		if err = r.db.Exec(ctx, "ROLLBACK"); err == nil {
			r.inBlock = false
			err = r.run(ctx, st)
		}
	}
	e, refused := errors.AsType[*sqlerr.Error](err)
	if err != nil && !refused {
		return err
	}
	was, before := r.now, r.now
	if !r.inBlock || !locksAll(st.node) {
		before = nil
	}
	if err = r.inspect(ctx, before); err != nil {
		return err
	}
	switch {
	case e == nil:
		step.Fails = ""
		r.add(step, was)
		step.Untried = cmp.Or(unread(st.node, step), r.partly(st.node, step))
	case notOurs(st.node, e) || r.absent(st.node, e) || r.doubt != "" && missing(e):
		step.Untried, step.Fails = worded(e), ""
		if r.doubt == "" {
			r.doubt = st.text
		}
	default:
		step.Code = e.Code
		if e.Code == sqlerr.ObjectNotInState {
			published(st.node, step)
		}
		if step.Fails == "" {
			step.Fails = worded(e)
		}
	}
	return nil
}

// unread tells of rows that decide whether the statement runs, or for how long, and could not be copied. What code
// does with them is only seen where there are some.
func unread(n *pg.Node, step *Step) string {
	code := n.GetDoStmt() != nil || n.GetCallStmt() != nil || n.GetSelectStmt() != nil
	for _, e := range step.Effects {
		if e.Relation.Unread != "" && e.Lock.BlocksWrites() && (code || e.Scan || e.Builds > 0 || e.Rewrite) {
			return "the rows of " + e.Relation.Name + " cannot be looked at: " + e.Relation.Unread
		}
	}
	return ""
}

// guarded runs a statement so that the transaction goes on if it fails.
func (r *rehearsal) guarded(ctx context.Context, st *statement) error {
	const name = "foreshadow_statement"
	if err := r.db.Exec(ctx, "SAVEPOINT "+name); err != nil {
		return err
	}
	err := r.run(ctx, st)
	if err == nil {
		return r.db.Exec(ctx, "RELEASE "+name)
	}
	if _, refused := errors.AsType[*sqlerr.Error](err); refused {
		if back := r.db.Exec(ctx, "ROLLBACK TO "+name); back != nil {
			return fmt.Errorf("go back behind a statement that failed: %w", back)
		}
	}
	return err
}

// run runs a statement as psql would.
func (r *rehearsal) run(ctx context.Context, st *statement) error {
	if c := st.node.GetCopyStmt(); c != nil && c.IsFrom && c.Filename == "" && !c.IsProgram {
		return r.db.Copy(ctx, st.text, st.data)
	}
	if c := st.node.GetCreateRoleStmt(); c != nil {
		return r.db.Role(ctx, c.Role)
	}
	return r.db.Exec(ctx, st.text)
}

// keepKnown leaves of a step what is about relations that were there before the script: nobody uses the others yet.
func (r *rehearsal) keepKnown(step *Step) {
	var effects []Effect
	for _, e := range step.Effects {
		if e.Relation = r.known(e.Relation); e.Relation != nil {
			effects = append(effects, e)
		}
	}
	for i, e := range effects { // foreign keys of a new table look up its few rows, and do not read the other
		if len(effects) < len(step.Effects) && e.Lock == ShareRowExclusive && !e.Check {
			effects[i].Scan = false
		}
	}
	var breaks []Break
	for _, b := range step.Breaks {
		object := b.Relation == nil
		if b.Relation = r.known(b.Relation); object || b.Relation != nil {
			breaks = append(breaks, b)
		}
	}
	if len(step.Effects) > 0 && len(effects) == 0 {
		step.Notes, step.Safer = nil, nil
	}
	step.Effects, step.Breaks = effects, breaks
	step.Reshaped, step.Last = r.known(step.Reshaped), r.known(step.Last)
}

// known is a relation as it was before the script; nil when the script has made it.
func (r *rehearsal) known(rel *Relation) *Relation {
	if rel == nil {
		return nil
	}
	first, ok := r.start.relations[rel.OID]
	if !ok {
		return nil
	}
	if k := r.all.relation(rel.OID); k != nil {
		return k
	}
	k := *rel
	k.Name = first.Name
	if k.Kind == "r" {
		k.Unread = "the script does not name the table"
	}
	if slices.Contains(r.all.Hidden, rel.OID) {
		k.Name = hidden
	}
	k.Table = r.known(k.Table)
	r.all.Relations = append(r.all.Relations, &k)
	return &k
}

// add completes a step by what has changed on the copy since before its statement.
func (r *rehearsal) add(step *Step, was *snapshot) {
	of := func(s shape) *Relation {
		rel := r.rules.relation(s.OID)
		if rel == nil {
			rel = &Relation{OID: s.OID, Name: s.Name, Kind: s.Kind}
		}
		return r.known(rel)
	}
	commits := !r.inBlock && (r.rules.st.node.GetDoStmt() != nil || r.rules.st.node.GetCallStmt() != nil)
	if commits {
		step.note("the code commits by itself, so its locks can only be inferred from the rows and files that it changed")
	}
	effects := seen(was, r.now, r.all)
	if from, each := r.copying(r.rules.st.node, was); from != 0 {
		e := effects[from]
		e.Each = each
		effects[from] = e
	}
	for oid, e := range effects {
		s := was.relations[oid]
		if e.Changes { // the lock is not new if an earlier statement took it
			e.Lock = max(e.Lock, RowExclusive)
		}
		if commits {
			e = e.afterCommits()
		}
		if r.rules.st.node.GetTruncateStmt() != nil {
			e = Effect{Lock: e.Lock, Fresh: e.Rewrite}
		}
		if e.Relation = of(s); s.Table == 0 && e.Relation != nil &&
			(e.Lock >= ShareUpdateExclusive || e.Rewrite || e.Relation.Copied > 0 && e.Work() != "metadata" || e.Each != Work{}) {
			step.complete(e)
		}
	}
	for _, b := range lost(was, r.now, of) {
		if !slices.ContainsFunc(step.Breaks,
			func(o Break) bool { return o.Relation == b.Relation && (o.Column == b.Column || o.Column == "") }) {
			step.Breaks = append(step.Breaks, b)
		}
	}
	step.Breaks = append(step.Breaks, r.demanded(was, of)...)
}

// afterCommits adds the lock that the work must have taken. Code that commits has released it before it can be observed.
func (e Effect) afterCommits() Effect {
	switch {
	case e.Rewrite:
		e.Lock = AccessExclusive
	case e.Builds > 0:
		e.Lock = max(e.Lock, Share)
	default:
		e.Batched = e.Changes
	}
	return e
}

// complete adds what was seen to what the rules say, which know more kinds of work.
func (s *Step) complete(e Effect) {
	i := slices.IndexFunc(s.Effects, func(o Effect) bool { return o.Relation == e.Relation })
	if i < 0 {
		s.Effects = append(s.Effects, e)
		return
	}
	o := &s.Effects[i]
	o.Lock, o.Each = max(o.Lock, e.Lock), e.Each
	if o.Work() == "metadata" {
		o.Rewrite, o.Fresh, o.Builds, o.Scan, o.Changes = e.Rewrite, e.Fresh, e.Builds, e.Scan, e.Changes
		o.Method = e.Method
	}
}
