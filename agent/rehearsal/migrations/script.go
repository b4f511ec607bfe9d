package migrations

import (
	"strings"

	"foreshadow/sql/lexer"
)

// block is the transaction state of the tool's session.
type block int

const (
	noBlock       block = iota
	implicitBlock       // a query with several statements runs in one until it ends
	explicitBlock
)

// scriptWriter writes the statements that a tool sends. The agent runs each separately, so the writer adds BEGIN and
// COMMIT wherever the server would begin and end a transaction.
type scriptWriter struct {
	*reader
	out      strings.Builder
	block    block
	isNeeded bool // the tool wants a transaction, which begins with the next statement

	isAtStart bool  // a run of the tool can begin with the next statement
	starts    []int // the offsets of such statements
}

// writeScript checks the units, and joins them into the plan's script.
func (r *reader) writeScript() error {
	units := r.plan.units
	for i := range units {
		if err := r.checkUnit(units[i]); err != nil {
			return err
		}
		if r.isRollback {
			continue
		}
		if err := r.handleDownSection(&units[i]); err != nil {
			return err
		}
	}
	if r.tool == plain && len(units) == 1 && !units[0].forbidsTransaction && !r.isRollback {
		r.plan.Script = strings.TrimSpace(units[0].queries[0]) // the agent applies the same rule
		return nil
	}

	w := &scriptWriter{reader: r}
	if err := w.writeUnits(units); err != nil {
		return err
	}
	r.plan.Script = w.out.String()
	r.plan.HasTransactions = true
	r.plan.Resumes = w.resumeLines()
	r.plan.SessionSetup = sessionSetup(units)

	// A plain file may mark an omitted step.
	isEmpty := r.tool != plain && countStatements(splitQuery(r.plan.Script)) == 0
	if r.isRollback {
		isEmpty = len(w.starts) == 0
	} else if isEmpty {
		r.plan.EmptyFile = units[len(units)-1].source.relative
	}
	if isEmpty {
		r.plan.Script = ""
		r.plan.AllApplied = true
	}
	return nil
}

func (w *scriptWriter) writeUnits(units []unit) error {
	isShared := w.Transactions == Single || w.Transactions == AsTool && w.reading.sharesCommit
	for i, u := range units {
		if w.Transactions == Single && u.forbidsTransaction {
			return refuse(u.source.path, "it must not run in a transaction", "Test it without --single-transaction.")
		}
		switch {
		case isShared || w.Transactions == PerFile:
			u.transaction = true
		case w.Transactions == Autocommit:
			u.transaction = false
			u.byStatement = true
		}

		if w.block == noBlock && (i == 0 || !isShared) {
			w.isNeeded = u.transaction
		}
		if u.beginsMigration && (len(w.starts) == 0 || w.block == noBlock && !isShared) {
			w.isAtStart = true
		}
		if err := w.writeUnit(u); err != nil {
			return err
		}
		if u.transaction && !u.isContinued && (!isShared || i == len(units)-1) {
			w.commit()
		} else if !u.transaction && w.block != noBlock && w.tool != plain {
			return refuse(u.source.path, "the migration leaves a transaction open", "End it with COMMIT.")
		}
	}
	return nil
}

// checkUnit refuses queries that the server would reject although the agent accepts them.
func (r *reader) checkUnit(u unit) error {
	for i, query := range u.queries {
		if offset := invalidOffset(query); offset >= 0 {
			return refuse(u.place(i, offset), "the text is not valid UTF-8", "Save the file as UTF-8.")
		}
		if r.tool.acceptsCopyData {
			if blanked, data, commands := lexer.BlankPsql(query); len(data) > 0 && (r.tool == plain || len(commands) == 0) {
				query = blanked
			}
		}

		for token := range lexer.Tokens(query) {
			if query[token.From] == '\\' && r.tool != plain {
				return refuse(u.place(i, token.From), r.tool.name+" cannot run commands of psql or data for COPY",
					"Remove them. If psql runs the file, give --tool plain.")
			}
		}
	}
	return nil
}

func (w *scriptWriter) writeUnit(u unit) error {
	for _, comment := range upComments(u.commented) {
		if strings.Contains(comment, "foreshadow:") { // such as allow-loss
			w.out.WriteString(comment + "\n")
		}
	}
	for i, query := range u.queries {
		pieces := splitQuery(query)
		isMultiple := !u.byStatement && countStatements(pieces) > 1

		for _, p := range pieces {
			w.out.WriteString(p.before)
			if p.isEmpty() {
				continue
			}
			w.markStart(u)
			if problem, hint := w.enter(u, p.statement, isMultiple); problem != "" {
				return refuse(u.place(i, p.offset), problem, hint)
			}
			refusesBlock := lexer.RunsAlone(p.statement) || lexer.CommitsInside(p.statement)
			if w.block != noBlock && refusesBlock && w.Transactions == AsTool {
				w.remark("%s: this statement cannot run in a transaction, but %s puts it into one; %s", u.place(i, p.offset),
					w.tool.name, w.tool.howToRunAlone)
			}
			w.out.WriteString(p.statement)
		}

		w.out.WriteString("\n;\n")
		if w.block == implicitBlock {
			w.commit()
		}
		if w.tool.usesPool && !u.transaction && w.block != noBlock && w.Transactions == AsTool {
			place := u.source.relative
			if w.inDoubt(w.tool.name+" keeps its connection during the transaction in "+place,
				w.tool.name+" changes connections after BEGIN in "+place+", which StatementBegin and StatementEnd would prevent") {
				w.out.WriteString("ROLLBACK;\n")
				w.block = noBlock
			}
		}
		if u.transaction && w.block == noBlock && w.tool.afterCommit == beginsAgain {
			w.isNeeded = true
		}
	}
	return nil
}

// enter writes the BEGIN that a statement needs, and follows the statement's effect on the transaction. It returns a
// problem if the tool would fail. isMultiple says that the statement's query has others.
func (w *scriptWriter) enter(u unit, statement string, isMultiple bool) (problem, hint string) {
	control := lexer.TransactionControl(statement)
	if w.block == noBlock && (w.isNeeded || isMultiple) && control != lexer.Begins {
		w.out.WriteString("BEGIN;\n")
		w.block = implicitBlock
		if w.isNeeded {
			w.block = explicitBlock
		}
	}
	w.isNeeded = false

	needsBlock := control == lexer.NeedsBlock || u.isPipeline && strings.HasPrefix(lexer.Outline(statement), "lock ")
	switch {
	case control == lexer.Begins:
		w.block = explicitBlock
	case needsBlock && (w.block == implicitBlock || w.block == noBlock && u.isPipeline):
		return "this statement needs a transaction that was begun with BEGIN", "Add BEGIN and COMMIT to the migration."
	case control == lexer.Ends && u.transaction && w.tool.afterCommit == reportsError && w.Transactions == AsTool:
		return w.tool.name + " fails if a migration ends the tool's transaction",
			"Remove BEGIN and COMMIT, or turn off the tool's transaction for this file."
	case control == lexer.Ends:
		w.block = noBlock
		w.isNeeded = u.transaction && u.byStatement && w.tool.afterCommit == beginsAgain
	}
	return "", ""
}

func (w *scriptWriter) commit() {
	if w.block != noBlock {
		w.out.WriteString("COMMIT;\n")
	}
	w.block = noBlock
}

// piece is a statement of a query. before holds the preceding comments, and the data of a preceding COPY.
type piece struct {
	before, statement string
	offset            int // of the statement
}

func (p piece) isEmpty() bool { return p.statement == "" || p.statement == ";" }

func splitQuery(query string) (pieces []piece) {
	blanked, data, _ := lexer.BlankPsql(query)
	if len(data) == 0 {
		blanked = query
	}

	offset := 0
	for before, statement := range lexer.Statements(blanked) {
		start := offset + len(before)
		end := start + len(statement)
		pieces = append(pieces, piece{before: query[offset:start], statement: query[start:end], offset: start})
		offset = end
	}
	return pieces
}

func countStatements(pieces []piece) (count int) {
	for _, p := range pieces {
		if !p.isEmpty() {
			count++
		}
	}
	return count
}
