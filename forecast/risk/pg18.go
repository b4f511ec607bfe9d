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
	other      bool // syntax that does not affect the assessment
}

func (n pg18Syntax) any() bool { return n != pg18Syntax{} }

// translation rewrites a statement token by token.
type translation struct {
	text  string
	words []string // lowercased tokens
	at    [][2]int // byte ranges of the tokens
	out   strings.Builder
	from  int // text before this offset has been written
	newer pg18Syntax
}

// downgradeSyntax rewrites PostgreSQL 18 syntax for the version 17 parser. VIRTUAL becomes STORED, a table-level NOT NULL
// constraint becomes a CHECK, NOT ENFORCED becomes NOT VALID where possible, and other new syntax is removed. ok is
// false if there is none.
func downgradeSyntax(text string) (plain string, n pg18Syntax, ok bool) {
	scan, err := pgquery.Scan(text)
	if err != nil {
		return "", n, false
	}
	t := &translation{text: text}
	for _, k := range scan.Tokens {
		if k.Token == pg.Token_SQL_COMMENT || k.Token == pg.Token_C_COMMENT {
			continue
		}
		t.words = append(t.words, strings.ToLower(text[k.Start:k.End]))
		t.at = append(t.at, [2]int{int(k.Start), int(k.End)})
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
				t.newer.virtual, generated = true, -1
				if t.word(i+1) == "virtual" {
					t.replace(i+1, i+1, "STORED")
				} else {
					t.replace(i, i, ") STORED")
				}
			}
		case "as":
			if t.word(i-1) == "always" && t.word(i-2) == "generated" && t.word(i+1) == "(" {
				generated = depth
			}
		case "add", "alter":
			clause = word + " " + t.word(i+1)
		default:
			t.word18(i, clause, depth)
		}
	}
	return t.out.String() + text[t.from:], t.newer, t.newer.any()
}

// word18 translates a single keyword.
func (t *translation) word18(i int, clause string, depth int) {
	negated := t.word(i-1) == "not"
	constraint := slices.Contains([]string{"add constraint", "add check", "add foreign"}, clause)
	switch word := t.words[i]; {
	case word == "enforced" && negated && constraint:
		t.newer.unenforced = true
		t.replace(i, i, "VALID")
	case word == "enforced" && negated:
		t.newer.unenforced = true
		t.replace(i-1, i, "")
	case word == "enforced", word == "inherit" && clause == "alter constraint" && t.word(i-1) != "no",
		word == "only" && slices.Contains([]string{"analyze", "analyse", "vacuum"}, t.word(0)):
		t.newer.other = true
		t.replace(i, i, "")
	case word == "inherit" && clause == "alter constraint":
		t.newer.other = true
		t.replace(i-1, i, "")
	case word == "without" && t.word(i+1) == "overlaps":
		t.newer.overlaps = true
		t.replace(i, i+1, "")
	case word == "period" && t.word(i+2) == ")" && t.ofForeignKey(i):
		t.newer.other = true
		t.replace(i, i, "")
	case word == "no" && t.word(i+1) == "inherit" && t.word(i-1) == "null" && t.word(i-2) == "not":
		t.newer.other = true
		t.replace(i, i+1, "")
	case word == "returning" && t.word(i+1) == "with" && t.word(i+2) == "(" && slices.Contains(t.words[i:], ")"):
		t.newer.other = true
		t.replace(i+1, i+slices.Index(t.words[i:], ")"), "")
	case word == "large" && t.word(i+1) == "objects" && t.word(i-1) == "on":
		t.newer.other = true
		t.replace(i, i+1, "TYPES")
	case word == "not" && t.word(i+1) == "null" && i+2 < len(t.words) && t.beginsTableConstraint(i, depth):
		t.newer.notNull = true
		t.replace(i, i+2, "CHECK ("+t.text[t.at[i+2][0]:t.at[i+2][1]]+" IS NOT NULL)")
	}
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

// replace replaces the tokens from first to last.
func (t *translation) replace(first, last int, by string) {
	if t.at[first][0] < t.from { // happens only in invalid statements
		return
	}
	t.out.WriteString(t.text[t.from:t.at[first][0]] + by)
	t.from = t.at[last][1]
}
