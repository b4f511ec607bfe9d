package e2e_test

import (
	"regexp"
	"strings"
)

// spelling is a kind of expression whose values can be written in many ways: its columns in the table spelled, its
// type, and untyped literals, many of which mean the same. loose kinds have equal values that look different, so that
// which one stands for a group is the plan's.
type spelling struct {
	kind, columns, typ string
	loose              bool
	literals           string // separated by bars
}

// spellings are the kinds that only the table spelled has, and then ways to write those of the other tables.
var spellings = []spelling{
	{"mac", "mac card card2", "macaddr", false, "08:00:2b:0a:02:03|08-00-2B-0A-02-03|0800.2b0a.0204|08002b:0a0205"}, {"mac8", "mac8", "macaddr8", false, "08002b0102030405|08:00:2b:02:03:04"},
	{"ip", "ip", "inet", false, "10.0.0.1|10.0.0.1/32|10.0.0.1/24|0:0::1|::FFFF:10.0.0.1|10.0.0.0/24"}, {"net", "net", "cidr", false, "10/8|10.0.0.0/24|10.0.0.1|::/0"},
	{"texts", "tags", "text[]", false, `{a,b c}|{"a","b c"}|{ }|[0:1]={a,"b c"}|{null}|{A}`}, {"ints", "nums", "int[]", false, "{1,2}|{ 01 , +2 }|{{1,2}}|{}|[2:3]={1,2}"},
	{"moods", "moods", "mood[]", false, `{ok,sad}|{"ok", sad}|{}`}, {"uuids", "uuids", "uuid[]", false, "{}|{A0EEBC999C0B4EF8BB6D6BB9BD380A11}"}, {"dates", "dates", "date[]", false, "{2026-1-1,infinity}|{2 Jan 2026}"},
	{"moments", "moments", "timestamptz[]", false, "{2026-01-01 01:00+01}|{NULL}"}, {"blobs", "blobs", "bytea[]", false, `{"\\x01"}|{"\\001"}`}, {"range", "ints", "int4range", false, "[1,5)|(0,4]|[,]|empty|[5,5]"},
	{"days", "days", "daterange", false, "[2026-1-1,2026-1-4]|(,2026-01-05)|EMPTY"}, {"during", "during", "tstzrange", false, "[2026-01-01 01:00+01,2026-01-02 00:00+00)|(,infinity)"},
	{"many", "many", "int4multirange", false, "{[5,6],[1,2]}|{}|{[1,7)}"}, {"words", "words", "tsvector", false, "dog cat|'dog':1 'cat':2a|cow"}, {"attrs", "attrs", "hstore", false, `b=>2, a=>1|"b"=>"2"|`},
	{"path", "path", "ltree", false, "a.b.c|A.b.c"}, {"bits", "bits", "bit(3)", false, "101|111"}, {"vbits", "vbits", "varbit", false, "xA|10|"}, {"lsn", "l", "pg_lsn", false, "0/10|00/011"},
	{"timetz", "tt", "timetz", false, "12:00:00+01:00|11:00Z"}, {"mood", "", "mood", false, "ok|sad"}, {"cash", "cash", "money", false, "$1.5|1.50|(1.5)|2.5"}, {"char", "c5", "char(5)", false, "ab|ab  |AB|"},
	{"name", "n", "name", false, "bob|Bob|aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"}, {"jsonb", "js", "jsonb", true, `{"b": [1,2], "a": 1}|1.00|1|null`}, {"floats", "floats", "float8[]", true, "{0,15e-1}|{nan}|{-0.0,1.5}"},
	{"numerics", "numerics", "numeric[]", true, "{1,2}|{1.000,2}|{nan}"}, {"chars", "chars", "char(3)[]", true, `{ab}|{"ab "}|{b}`}, {"sizes", "sizes", "numrange", true, "[1,2)|[1.0,2.00]|empty"},
	{"spread", "spread", "spread", true, "[0,1.50)|(0,1.5)"}, {"sizes2", "manysizes", "nummultirange", true, "{[1,2)}|{}"}, {"citext", "ct mail", "citext", true, "BOB|bob|BÖB|X|"}, {"citexts", "cts", "citext[]", true, "{a,b}|{A,B}"},
	{"nocase", "nc nick", "text COLLATE nocase", true, "BOB|bob|BÖB|X|"}, {"nocases", "ncs", "text[] COLLATE nocase", true, "{a,b}|{A,B}"},

	{"int4", "id g", "", false, "01| 7 |+2|-7"}, {"int8", "", "", false, "003|-100"}, {"int2", "", "", false, "1| -3"}, {"numeric", "nu nu2", "", false, "1|1.500|1e0| .5|nan"}, {"float8", "f8", "", false, "0|-0|nan|1e-1|inf"}, {"float4", "", "", false, "0.5|1e0"},
	{"text", "t", "", false, "bob|apple|"}, {"bool", "", "", false, "yes|of|1|TRUE"}, {"date", "", "", false, "1 Mar 2026|20260301|2024-2-29|infinity"}, {"timestamp", "", "", false, "2026-03-08T02:30|8 March 2026 2:30 AM"},
	{"timestamptz", "", "", false, "2026-11-01 01:30 America/New_York|2026-03-08 07:00:00.500Z"}, {"interval", "", "", false, "1 day|24:00|P1M|30 days"}, {"time", "", "", false, "12:30 PM|1230"},
	{"uuid", "u", "", false, "{A0EEBC999C0B4EF8BB6D6BB9BD380A11}|A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11"}, {"bytea", "", "", false, `\x00|\000|\X61 61 61`},
}

// faces are what equal values of loose kinds may differ in, once they are in lower case: zeros at the end of a number,
// and its sign if it is 0.
var faces = regexp.MustCompile(`-?\.?0+\b`)

// faceless writes values so that equal ones look alike.
func faceless(a answer) answer {
	for _, row := range a.rows {
		for i := range row {
			row[i] = faces.ReplaceAllString(strings.ToLower(row[i]), "")
		}
	}
	return a
}

// own are those that have a type of their own.
var own = func() (out []spelling) {
	for _, s := range spellings {
		if s.typ != "" {
			out = append(out, s)
		}
	}
	return out
}()

// spellingOf finds a kind; there is none of dyadic.
func spellingOf(kind string) (found spelling) {
	for _, s := range spellings {
		if s.kind == kind {
			found = s
		}
	}
	return found
}

// equalities compare values of one kind, {~} standing for an untyped literal.
var equalities = []string{"({} = {~})", "({} = {~})", "({~} = {})", "({} <> {~})", "({} IN ({~}, {~}))", "({} NOT IN ({~}, {}))", "({} IS DISTINCT FROM {~})", "({} IS NOT DISTINCT FROM {})", "({} = {})", "({} = {})", "({} <> {})", "({} BETWEEN {~} AND {~})", "({} < {~})",
	"(CASE {} WHEN {~} THEN true WHEN {} THEN false END)", "(nullif({}, {~}) IS NULL)", "(coalesce({}, {~}) = {~})", "({} = ANY (ARRAY[{}, {~}]))", "(({}, {int4}) = ({~}, {int4}))"}

// typed is a literal of a kind with its type.
func (g *gen) typed(kind string) string {
	if l := literals[kind]; len(l) > 0 {
		return pick(g, l)
	}
	return "(" + g.untyped(kind) + "::" + spellingOf(kind).typ + ")"
}

// untyped is a literal whose type its place decides.
func (g *gen) untyped(kind string) string {
	s := spellingOf(kind)
	if s.kind == "" {
		return g.typed(kind)
	}
	return "'" + strings.ReplaceAll(pick(g, strings.Split(s.literals, "|")), "'", "''") + "'"
}

// anyKind is a kind of column.
func (g *gen) anyKind() string {
	if g.chance(25) {
		return pick(g, own).kind
	}
	return pick(g, kinds)
}

// equality compares two values of one kind.
func (g *gen) equality(e *env, depth int) *node {
	n := g.template(e, g.anyKind(), pick(g, equalities), depth)
	n.kind = "bool"
	return n
}
