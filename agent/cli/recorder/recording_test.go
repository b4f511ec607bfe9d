package recorder

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

// fileOf returns the file for some statements, after checking that it parses.
func fileOf(t *testing.T, statements []string) string {
	t.Helper()
	recorded := newRecording()
	for _, text := range statements {
		recorded.add(text, scan(text), nil)
	}
	return textOf(t, recorded)
}

func textOf(t *testing.T, recorded *recording) string {
	t.Helper()
	var out strings.Builder
	if err := recorded.write(&out); err != nil {
		t.Fatal(err)
	}
	if _, err := pgquery.Parse(out.String()); err != nil {
		t.Fatalf("the file does not parse: %v\n%s", err, &out)
	}
	return strings.TrimPrefix(out.String(), header)
}

// secrets matches the passwords of these tests.
var secrets = regexp.MustCompile(`hunter2|swordfish|31337`)

// Each input line of testdata/statements is a statement. The output omits the header and the blank lines.
func TestStatementsAreNormalized(t *testing.T) {
	t.Parallel()
	datadriven.RunTest(t, "testdata/statements", func(t *testing.T, d *datadriven.TestData) string {
		file := fileOf(t, strings.Split(d.Input, "\n"))
		if secrets.MatchString(file) {
			t.Errorf("file = %s, want no password", file)
		}
		return strings.TrimPrefix(strings.ReplaceAll(file, "\n\n", "\n"), "\n")
	})
}

func TestStringsInSeveralPartsHideNoSecret(t *testing.T) {
	t.Parallel()
	for _, constant := range []string{"''\n'hunter2'", "'open' -- hunter2\n''", "E'open' -- hunter2\n''",
		"U&'open' /* hunter2 */ UESCAPE '!'"} {
		file := fileOf(t, []string{"SELECT " + constant, "SELECT $1 WHERE status = " + constant, "SELECT a -> " + constant})
		if secrets.MatchString(file) {
			t.Errorf("file = %s, want no password", file)
		}
	}

	const parts = "'1' -- hunter2\n' day'"
	if file := fileOf(t, []string{"SELECT to_char(a, " + parts + "), interval " + parts}); secrets.MatchString(file) {
		t.Errorf("file = %s, want no comment", file)
	}
}

// BenchmarkLongStatements must show about the same throughput for both lengths of each statement.
func BenchmarkLongStatements(b *testing.B) {
	for name, parts := range map[string][2]string{ // repeated before and after the middle
		"list":         {"", ", 'k'"},
		"brackets":     {"('k' || ", ")"},
		"nested lists": {"a IN ('k', ", ")"},
		"cast lists":   {"1::int IN (", ")"},
		"arrays":       {"ARRAY['k', ", "]"},
		"calls":        {"f('k', ", ")"},
		"keys":         {"", " -> 'k' = 'k'"},
		"parts":        {"'k'\n", ""},
	} {
		for _, count := range []int{5000, 50_000} {
			text := "SELECT $1 WHERE a IN (" + strings.Repeat(parts[0], count) + "'k'" + strings.Repeat(parts[1], count) + ", f())"
			b.Run(fmt.Sprint(name, "/", count), func(b *testing.B) {
				b.SetBytes(int64(len(text)))
				for b.Loop() {
					newRecording().add(text, scan(text), nil)
				}
			})
		}
	}
}

func TestFileDependsNeitherOnValuesNorOnOrder(t *testing.T) {
	t.Parallel()
	patterns := []string{
		"SELECT a FROM t WHERE b = {value} AND c<>{value} AND {value} = d LIMIT 10",
		"SELECT f({string}), g(a, {string}) FROM t WHERE a IN ({list}) OR b NOT IN ({list}) ORDER BY 2",
		"SELECT 1 FROM t WHERE a BETWEEN {string} AND {string} AND b LIKE {string} AND c ->> 'k' = {value}",
		"INSERT INTO t (a, b) VALUES {rows} RETURNING a",
		"WITH d AS (DELETE FROM t WHERE (a, b) IN ({rows}) RETURNING a) UPDATE u SET a = {value}, b = {string}::date",
	}

	var want string
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		var statements []string
		for _, pattern := range patterns {
			for range 1 + random.IntN(2) {
				statements = append(statements, fillRandomly(random, pattern))
			}
		}
		random.Shuffle(len(statements), func(i, j int) { statements[i], statements[j] = statements[j], statements[i] })

		got := fileOf(t, statements)
		if seed == 0 {
			want = got
		}
		if got != want || strings.Count(got, ";") != len(patterns) {
			t.Fatalf("seed %d: %q gives:%s\nwant one statement for each pattern, as in:%s", seed, statements, got, want)
		}
	}
}

func fillRandomly(random *rand.Rand, pattern string) string {
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	text := func() string {
		content := "x" + pick("", "'", `\`, "\n", "--", "/*", ";", "$1", "é") + fmt.Sprint(random.Int())
		return pick(quote.Standard(content), " "+quote.Literal(content), " $q$"+content+"$q$", "'a'\n'b'")
	}
	value := func() string {
		return pick(text(), "NULL", "''", "0", "1", "2.5e-3", fmt.Sprint(random.Int()), fmt.Sprint(" -", random.IntN(9)))
	}
	list := func(element func() string) string {
		elements := make([]string, 1+random.IntN(4))
		for i := range elements {
			elements[i] = element()
		}
		return strings.Join(elements, pick(",", ", ", ", /* c */"))
	}
	row := func() string { return "(" + value() + ", " + pick(value(), "true", "false") + ")" }

	for strings.Contains(pattern, "{") {
		pattern = strings.Replace(pattern, "{value}", value(), 1)
		pattern = strings.Replace(pattern, "{string}", text(), 1)
		pattern = strings.Replace(pattern, "{list}", list(value), 1)
		pattern = strings.Replace(pattern, "{rows}", list(row), 1)
	}
	return pattern
}

func TestLoopsNeedAQueryWithAsManyRows(t *testing.T) {
	t.Parallel()
	const parent = "SELECT a ->> 'line\nbreak' FROM p"
	for _, c := range []struct {
		name     string
		rows     int
		sequence string // p is the parent
		want     int
	}{
		{"one statement", 5, "paaaaa", 1},
		{"cycle", 6, "pababababab", 2},
		{"two requests", 5, "paaaaapaaaaa", 1},
		{"few repetitions", 5, "paaaa", 0},
		{"many rows", 50, "paaaaa", 0},
		{"few rows", 5, "paaaaaaaaaa", 0},
		{"distant query", 5, "pbcdeaaaaa", 0},
		{"query in the cycle", 6, "papapapapapa", 0},
	} {
		recorded := newRecording()
		detector := loopDetector{recorded: recorded}
		for _, letter := range c.sequence {
			text, rows := "TABLE "+string(letter), 1
			if letter == 'p' {
				text, rows = parent, c.rows
			}
			detector.observe(recorded.add(text, scan(text), nil), rows)
		}
		detector.finish()

		file := textOf(t, recorded)
		if got := strings.Count(file, "-- foreshadow: repeated for each row of: SELECT a ->> 'line break' FROM p\n"); got != c.want {
			t.Errorf("%s: got %d loops, want %d:%s", c.name, got, c.want, file)
		}
	}
}

func TestLoopsBeyondTheirRowsAreForgotten(t *testing.T) {
	t.Parallel()
	detector := loopDetector{recorded: newRecording()}
	frequent := &entry{}
	for range 1000 {
		detector.observe(&entry{isSelect: true}, minRepetitions)
		detector.observe(frequent, 1)
	}
	if got := len(detector.loops); got > 50 {
		t.Errorf("got %d open loops, want at most 50", got)
	}
}

func TestRecordingIsRefusedBeyondItsLimits(t *testing.T) {
	t.Parallel()
	recorded := newRecording()
	for i := range maxStatements + 1 {
		if err := recorded.checkLimits(); err != nil {
			t.Fatalf("after %d statements: %v", i, err)
		}
		text := fmt.Sprint("TABLE t", i)
		recorded.add(text, scan(text), nil)
	}
	if err := recorded.checkLimits(); sqlerr.Code(err) != sqlerr.ProgramLimitExceeded || len(recorded.entries) != maxStatements {
		t.Errorf("got %v with %d statements, want a refusal at %d", err, len(recorded.entries), maxStatements)
	}

	recorded = newRecording()
	recorded.bytes = maxRecordingBytes
	if recorded.add("TABLE t", scan("TABLE t"), nil); recorded.checkLimits() == nil {
		t.Errorf("got no error beyond %d bytes, want a refusal", maxRecordingBytes)
	}
}

func TestScannerKeepsOnlyTheBeginningOfEachMessage(t *testing.T) {
	t.Parallel()
	stream := slices.Concat(encodeMessage('a', nil), encodeMessage('b', []byte("123456")), encodeMessage('c', []byte("7")))
	for size := 1; size <= len(stream); size++ {
		var got string
		scanner := messageScanner{keep: func(byte) int { return 3 },
			handle: func(kind byte, body []byte) { got += string(kind) + string(body) }}
		for part := range slices.Chunk(stream, size) {
			scanner.scan(part)
		}
		if want := "ab123c7"; got != want {
			t.Errorf("in parts of %d bytes: got %q, want %q", size, got, want)
		}
	}
}
