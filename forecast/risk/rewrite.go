package risk

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/lexer"
	"foreshadow/sql/online"
)

// Migration is a script that has blocked clients, with what was measured of it.
type Migration struct {
	SQL              string
	IsOneTransaction bool // unless it has its own BEGIN and COMMIT
	// Duration returns how long a statement takes on complete tables. The text has no final semicolon.
	Duration func(statement string) time.Duration
	MaxBlock time.Duration
	// LockTimeout is the shortest timeout under which it has taken a lock, whether its own or that of its role. 0 means none.
	LockTimeout time.Duration
}

// Rewrite is a migration in short transactions.
type Rewrite struct {
	// Parts run in order, and outside a transaction. After an interruption, the current part can run again from its start.
	Parts []string
	// Remaining says which statements still block, and why. Without Parts, nothing could be improved. If only a change to the
	// application helps, further lines give the steps, as in "deployment 2, application: ...".
	Remaining []string
}

// A statement is replaced from these shares of MaxBlock on. The script for a type change is hundreds of lines long.
const (
	shortFormShare  = 20
	longScriptShare = 3
)

// rewriter replaces the statements of a migration with their safer alternatives, and divides its transactions.
type rewriter struct {
	Migration
	classifier *classifier
	out        partWriter
	remaining  []string
	isImproved bool // a statement was replaced

	earlier        []*unit // than the statement that is replaced
	droppedIndexes []string
	hasBackfill    bool // the current transaction of the migration has a batched write
}

// Rewrite reads the catalog of the database before the migration, and rewrites the migration.
func (m Migration) Rewrite(ctx context.Context, query querier) (Rewrite, error) {
	transactions, obstacle := m.transactions()
	if obstacle != "" {
		return Rewrite{Remaining: []string{obstacle}}, nil
	}
	all := slices.Concat(transactions...)
	script := &Script{statements: collect(all, func(u *unit) *statement { return u.statement })}
	catalog, err := script.readCatalog(ctx, query, script.searchPath())
	if err != nil {
		return Rewrite{}, err
	}

	assignSearchPaths(all)
	out := partWriter{lockTimeout: min(m.MaxBlock/2, cmp.Or(m.LockTimeout, m.MaxBlock)), maxDuration: m.MaxBlock / 8}
	r := &rewriter{Migration: m, out: out,
		classifier: &classifier{catalog: catalog, made: map[string]bool{}, incomplete: true, listsAllPartitions: true}}
	for _, units := range transactions {
		r.rewriteTransaction(units)
	}
	if len(r.remaining) > 0 && !r.isImproved {
		return Rewrite{Remaining: r.remaining}, nil
	}
	return Rewrite{Parts: r.out.finish(all[len(all)-1].closingComments), Remaining: r.remaining}, nil
}

func (r *rewriter) rewriteTransaction(units []*unit) {
	units = r.mergeRewrites(withSingleAdditions(units))
	r.hasBackfill = false

	if write, reason := needsOneTransaction(units); write != nil {
		r.keepTogether(units, write, reason)
		return
	}

	units = postponeKeyRemovals(r.prepareBackfills(withSessionSettings(units)))
	for len(units) > 0 {
		n := r.boundLength(units)
		r.rewriteBound(units[:n])
		units = units[n:]
	}
	r.out.commit()
}

// keepTogether leaves statements in one transaction, because of one of them.
func (r *rewriter) keepTogether(units []*unit, cause *unit, reason string) {
	if totalDuration(units) > r.MaxBlock {
		r.keepBlocking(cause, reason)
	}
	r.earlier = append(r.earlier, units...)
	r.out.add(units...)
	r.out.commit()
}

// classify applies the rules with the catalog from before the migration. They find nothing on a table that it creates.
func (r *rewriter) classify(u *unit) {
	catalog := r.classifier.catalog
	u.keyRemoval = catalog.keyRemovalOf(u)
	if !u.isGenerated {
		catalog.freeNames(u)
		defer catalog.followRename(u.node.GetRenameStmt())
	}

	if drop := u.node.GetDropStmt(); drop.GetRemoveType() == pg.ObjectType_OBJECT_INDEX {
		r.droppedIndexes = append(r.droppedIndexes, collect(drop.Objects, droppedName)...)
	}
	if u.node.GetIndexStmt() != nil {
		u.statement = u.edited(func(n *pg.Node) { r.nameIndex(n.GetIndexStmt()) })
	}
	_ = r.classifier.classify(u.statement, &u.step) // an incomplete classifier has no errors
	if u.isWrite() {
		u.step.Safer, u.obstacle = catalog.batched(u.statement)
	}
}

// nameIndex gives an index the name that PostgreSQL would choose. It removes IF NOT EXISTS if the name has become free.
func (r *rewriter) nameIndex(index *pg.IndexStmt) {
	k := r.classifier
	if index.Idxname == "" {
		index.Idxname = usualName(index, cmp.Or(k.catalog.named(index.Relation), &Relation{}), k.taken)
	}
	k.taken = append(k.taken, index.Idxname)
	index.IfNotExists = index.IfNotExists && !slices.Contains(r.droppedIndexes, index.Idxname)
}

// rewriteBound keeps statements in one transaction. Their index builds move before it, and their scans and backfills after it.
func (r *rewriter) rewriteBound(units []*unit) {
	if r.rewriteKeyExchange(units) {
		return
	}

	var before, together, after []*unit
	for _, u := range units {
		steps := r.replace(u)
		builds := 0
		for i, step := range steps {
			r.qualifyIfAlone(step, u.searchPath)
			if step.script != nil || step.node.GetIndexStmt().GetConcurrent() {
				builds = i + 1
			} else if step.installsKey() {
				builds = i
			}
		}

		// A build needs its columns and their final values, and whatever reads rows must follow the backfills.
		followsWrite := slices.ContainsFunc(slices.Concat(together, after), (*unit).isWrite)
		followsBackfill := slices.ContainsFunc(after, (*unit).isWrite)
		if builds > 0 && (usesNewColumn(u, together) || followsWrite) || followsBackfill && u.mayReadRows() {
			after = append(after, steps...)
			continue
		}
		end := builds
		for end < len(steps) && !steps[end].runsAlone() {
			end++
		}
		before = append(before, steps[:builds]...)
		together = append(together, steps[builds:end]...)
		after = append(after, steps[end:]...)
	}

	for _, u := range before {
		r.out.add(u)
	}
	r.out.add(together...)
	for _, u := range after {
		r.out.add(u)
	}
}

// replace returns the steps that replace a statement, or only that statement.
func (r *rewriter) replace(u *unit) []*unit {
	earlier := r.earlier
	r.earlier = append(r.earlier, u)
	safer, obstacle := u.step.Safer, cmp.Or(u.obstacle, "no form of it is known that does not block")
	isScript := slices.ContainsFunc(safer, online.IsSessionSetup)

	// A constraint that follows a backfill is on a large table, and must not be checked before the rows are filled.
	isNeeded := u.isSlow || r.hasBackfill && (u.subcommands() != nil || u.node.GetIndexStmt() != nil)
	if isScript {
		isNeeded = u.duration > r.MaxBlock/longScriptShare
	}
	// The advice on dropping or renaming something has another result.
	if !isNeeded || u.node.GetDropStmt() != nil || u.node.GetRenameStmt() != nil {
		return []*unit{u}
	}
	if isScript && obstacleToScript(u, earlier) != "" {
		safer, obstacle = nil, obstacleToScript(u, earlier)
	}
	if note, fires := first(u.step.Notes, func(note string) bool { return strings.HasPrefix(note, firesTriggers) }); fires {
		safer, obstacle = nil, note
	}

	steps := r.saferUnits(u, safer)
	if steps == nil {
		if u.duration > r.MaxBlock && u.blocks() {
			r.keepBlocking(u, obstacle)
		}
		return []*unit{u}
	}

	steps[0].comments = u.comments
	steps[len(steps)-1].endsPart = u.isWrite()
	r.isImproved = true
	r.hasBackfill = r.hasBackfill || slices.ContainsFunc(steps, (*unit).isWrite)
	return steps
}

// saferUnits is like generatedUnits, but keeps the script for a type change as one unit, which has its own timeouts and guards.
// The steps for the statement's other subcommands come before or after it.
func (r *rewriter) saferUnits(u *unit, safer []string) []*unit {
	begin := slices.IndexFunc(safer, online.IsSessionSetup)
	if begin < 0 {
		return r.generatedUnits(safer)
	}

	end := begin + u.step.scriptLength
	before := r.generatedUnits(safer[:begin])
	after := r.generatedUnits(safer[end:])
	if begin > 0 && before == nil || end < len(safer) && after == nil {
		return nil
	}
	heading := online.Comment("The following script changes the types for: ", lexer.Fold(u.text, 1000))
	statements := slices.DeleteFunc(slices.Clone(safer[begin:end]), online.LiftsTimeout)
	script := &unit{statement: u.statement, script: append([]string{heading}, statements...)}
	return slices.Concat(before, []*unit{script}, after)
}

// generatedUnits parses a safer alternative. It returns nil if a part of that is only described in a comment.
func (r *rewriter) generatedUnits(safer []string) (units []*unit) {
	for _, sql := range safer {
		script, err := parse(sql)
		if err != nil || len(script.statements) == 0 {
			return nil
		}
		for _, st := range script.statements {
			if st.node.GetTransactionStmt() == nil {
				u := &unit{statement: st, isGenerated: true}
				r.classify(u)
				units = append(units, u)
			}
		}
	}
	return units
}

func (r *rewriter) keepBlocking(u *unit, reason string) {
	r.remaining = append(r.remaining, lexer.Fold(u.text, 160)+" is unchanged, because "+reason)
}

// mergeRewrites classifies the statements. It joins the slow ones that change types or add columns in one table, so that they share
// one backfill. A statement moves only past those that do not name its table.
func (r *rewriter) mergeRewrites(units []*unit) (merged []*unit) {
	for _, u := range units {
		r.classify(u)
		i := len(merged) - 1
		for u.rewrittenTable() != "" && i >= 0 && !merged[i].names()[u.node.GetAlterTableStmt().Relation.Relname] {
			i--
		}
		if i < 0 || !r.canShareBackfill(merged[i], u) {
			merged = append(merged, u)
			continue
		}

		both := merged[i].changed(func(n *pg.Node) {
			n.GetAlterTableStmt().Cmds = append(n.GetAlterTableStmt().Cmds, u.node.GetAlterTableStmt().Cmds...)
		})
		joined := r.generatedUnits(both)
		if len(joined) != 1 || len(joined[0].step.Safer) == 0 {
			merged = append(merged, u)
			continue
		}
		merged[i] = &unit{statement: joined[0].statement, step: joined[0].step, isSlow: true, duration: merged[i].duration + u.duration,
			searchPath: u.searchPath,
			comments:   strings.TrimSpace(merged[i].comments + "\n" + u.comments)}
	}
	return merged
}

func (r *rewriter) canShareBackfill(earlier, later *unit) bool {
	if later.rewrittenTable() == "" || later.rewrittenTable() != earlier.rewrittenTable() {
		return false
	}
	rewritesTable := func(u *unit) bool {
		return u.isSlow && slices.ContainsFunc(u.step.Effects, func(e Effect) bool { return e.Rewrite })
	}
	return rewritesTable(earlier) && rewritesTable(later)
}
