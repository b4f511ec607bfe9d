package risk

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
)

// pg18Syntax flags PostgreSQL 18 syntax, which the version 17 parser does not accept.
type pg18Syntax struct {
	virtual    bool // GENERATED ... VIRTUAL
	unenforced bool // NOT ENFORCED
	notNull    bool // ADD [CONSTRAINT c] NOT NULL column, parsed as a CHECK
	overlaps   bool // a key WITHOUT OVERLAPS
	enforced   bool // ALTER CONSTRAINT ... ENFORCED
	period     bool // a foreign key with PERIOD
	other      bool // syntax that does not affect the assessment
}

func (n pg18Syntax) any() bool { return n != pg18Syntax{} }

// translation rewrites a statement token by token.
type translation struct {
	text  string
	words []string // lowercased tokens
	at    []*pg.ScanToken
	out   strings.Builder
	from  int32 // text before this offset has been written
	newer pg18Syntax
}

// downgradeSyntax rewrites PostgreSQL 18 syntax for the version 17 parser. VIRTUAL becomes STORED, a table-level NOT NULL
// constraint becomes a CHECK, NOT ENFORCED becomes NOT VALID where possible, and other new syntax is removed.
func downgradeSyntax(text string) (plain string, n pg18Syntax) {
	t := &translation{text: text}
	t.at, _ = pgquery.Tokens(text) // the parser reports a text that cannot be scanned
	for _, k := range t.at {
		t.words = append(t.words, strings.ToLower(text[k.Start:k.End]))
	}

	depth, generated := 0, -1
	clause := "" // the current ALTER TABLE subcommand
	for i, word := range t.words {
		switch word {
		case "(":
			depth++
		case ")":
			depth--
			if depth == generated && t.word(i+1) != "stored" && t.word(i-1) != "(" {
				generated = -1
				if t.has(i+1, "virtual") {
					t.replace(&t.newer.virtual, i+1, i+1, "STORED")
				} else {
					t.replace(&t.newer.virtual, i, i, ") STORED")
				}
			}
		case "as":
			if t.has(i-2, "generated always as (") {
				generated = depth
			}
		case "add", "alter":
			clause = word + " " + t.word(i+1)
		default:
			t.word18(i, clause, depth)
		}
	}
	return t.out.String() + text[t.from:], t.newer
}

// word18 translates the syntax that begins at a word.
func (t *translation) word18(i int, clause string, depth int) {
	constraint := slices.Contains([]string{"add constraint", "add check", "add foreign"}, clause)
	other := &t.newer.other
	switch {
	case t.has(i-1, "not enforced") && constraint:
		t.replace(&t.newer.unenforced, i, i, "VALID")
	case t.has(i-1, "not enforced"):
		t.replace(&t.newer.unenforced, i-1, i, "")
	case t.has(i-1, "no inherit") && clause == "alter constraint":
		t.replace(other, i-1, i, "")
	case t.has(i, "enforced") && clause == "alter constraint":
		t.replace(&t.newer.enforced, i, i, "")
	case t.has(i, "period") && t.has(i+2, ")") && t.ofForeignKey(i):
		t.replace(&t.newer.period, i, i, "")
	case t.has(i, "enforced"), t.has(i, "inherit") && clause == "alter constraint",
		t.has(i, "only") && slices.Contains([]string{"analyze", "analyse", "vacuum"}, t.word(0)):
		t.replace(other, i, i, "")
	case t.has(i, "without overlaps"):
		t.replace(&t.newer.overlaps, i, i+1, "")
	case t.has(i-2, "not null no inherit"):
		t.replace(other, i, i+1, "")
	case t.has(i, "returning with (") && slices.Contains(t.words[i:], ")"):
		t.replace(other, i+1, i+slices.Index(t.words[i:], ")"), "")
	case t.has(i-1, "on large objects"):
		t.replace(other, i, i+1, "TYPES")
	case t.has(i, "not null") && i+2 < len(t.words) && t.beginsTableConstraint(i, depth):
		t.replace(&t.newer.notNull, i, i+2, "CHECK ("+t.text[t.at[i+2].Start:t.at[i+2].End]+" IS NOT NULL)")
	}
}

// has reports whether the words of a phrase begin at token i.
func (t *translation) has(i int, phrase string) bool {
	word, rest, more := strings.Cut(phrase, " ")
	return t.word(i) == word && (!more || t.has(i+1, rest))
}

// beginsTableConstraint reports whether a word follows ADD or starts an element of CREATE TABLE, ignoring "CONSTRAINT
// name".
func (t *translation) beginsTableConstraint(i, depth int) bool {
	if t.word(i-2) == "constraint" {
		i -= 2
	}
	before := t.word(i - 1)
	return before == "add" || t.word(0) == "create" && depth == 1 && (before == "(" || before == ",")
}

// ofForeignKey reports whether a word is in either column list of a foreign key.
func (t *translation) ofForeignKey(i int) bool {
	for i >= 0 && t.words[i] != "(" {
		i--
	}
	return t.word(i-2) == "foreign" || t.word(i-2) == "references" || t.word(i-4) == "references" // schema-qualified
}

// word returns token i, or "" if i is out of range.
func (t *translation) word(i int) string {
	if i < 0 || i >= len(t.words) {
		return ""
	}
	return t.words[i]
}

// replace replaces the tokens from first to last, and sets the flag for that kind of syntax.
func (t *translation) replace(flag *bool, first, last int, by string) {
	*flag = true
	if t.at[first].Start >= t.from { // replacements overlap only in invalid statements
		t.out.WriteString(t.text[t.from:t.at[first].Start] + by)
		t.from = t.at[last].End
	}
}
