package lexer

import (
	"regexp"
	"strings"
)

// These patterns match the outline of a statement.
var (
	transactionCommand = regexp.MustCompile(`^(begin|start|commit|end|rollback|abort|savepoint|release|prepare transaction \?) `)

	nontransactionalCommand = regexp.MustCompile(`^(` + strings.Join([]string{
		`(create|create unique|drop) index concurrently `,
		`reindex (\( .* \) )?(schema|system|database|(index|table) concurrently) `,
		`reindex \( (.* )?concurrently .*\) `,
		`vacuum `,
		`cluster (verbose |\( .* \) )?$`,
		`alter table .* detach partition .*[^.] concurrently $`,
		`(create|drop) (database|tablespace) `,
		`alter system `,
	}, "|") + `)`)
)

// ControlsTransaction reports whether a valid statement is a transaction or savepoint command.
func ControlsTransaction(statement string) bool {
	return transactionCommand.MatchString(outline(statement))
}

// RunsAlone reports whether a valid statement cannot run in a transaction block, such as CREATE INDEX CONCURRENTLY.
func RunsAlone(statement string) bool { return nontransactionalCommand.MatchString(outline(statement)) }

// outline returns the first tokens of a statement, each followed by a space. A question mark stands for quoted text.
func outline(statement string) string {
	const maxBytes = 1000 // enough for DETACH PARTITION with the longest names

	var out strings.Builder
	for t := range Tokens(statement) {
		switch {
		case t.Is(";") || out.Len() > maxBytes:
			return out.String()
		case t.Kind == Literal || t.Kind == QuotedName:
			out.WriteString("? ")
		case t.Kind != Comment:
			out.WriteString(t.Value + " ")
		}
	}
	return out.String()
}
