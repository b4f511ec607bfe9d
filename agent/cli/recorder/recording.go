package recorder

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"foreshadow/sql/sqlerr"
)

// The limits of a recording. The size counts the distinct statements, as template.size does.
const (
	maxStatements     = 250_000
	maxRecordingBytes = 128 << 20
)

const header = "-- The statements of a test suite, written by foreshadow record.\n"

// A recording holds the distinct statements of all sessions. It is not safe for concurrent use.
type recording struct {
	entries         map[string]*entry // by the keys of their templates
	loops           map[[2]*entry]bool
	temporaryTables map[string]bool
	historyUses     map[string]int // by connection pool
	bytes           int
	isFull          bool

	others, tooLong int      // executions that are left out
	warnings        []string // printed after the file is written, because printing can end the process after a hangup
}

// An entry is a distinct statement.
type entry struct {
	*template
	isSelect, usesHistory, writesHistory bool

	inMigration, inApplication bool // where it has run
}

func newRecording() *recording {
	return &recording{entries: map[string]*entry{}, loops: map[[2]*entry]bool{}, temporaryTables: map[string]bool{},
		historyUses: map[string]int{}}
}

// add takes a completed statement. It returns nil if the statement is left out.
func (r *recording) add(text string, tokens tokenList, oids []uint32) *entry {
	query := queryOf(tokens)
	if query == nil || !utf8.ValidString(text) {
		r.addOther(temporaryTable(tokens))
		return nil
	}
	normalized := normalize(text, query, oids)
	key := normalized.key()

	if known := r.entries[key]; known != nil {
		known.merge(normalized)
		return known
	}
	if !r.reserve(normalized.size()) {
		return nil
	}

	normalized.text = key[:len(normalized.text)] // stores the text once
	r.entries[key] = &entry{template: normalized, isSelect: isSelect(query),
		usesHistory: usesHistory(query), writesHistory: writesHistory(query)}
	return r.entries[key]
}

// addOther counts a statement that is left out. It takes the temporary table that the statement creates, or "".
func (r *recording) addOther(table string) {
	r.others++
	if table != "" && !r.temporaryTables[table] && r.reserve(len(table)) {
		r.temporaryTables[strings.Clone(table)] = true
	}
}

func (r *recording) addLoop(parent, child *entry) {
	const loopBytes = 32
	if pair := [2]*entry{parent, child}; !r.loops[pair] && r.reserve(loopBytes) {
		r.loops[pair] = true
	}
}

// countHistoryUse returns how often a pool has used a migration tool's history, including this time.
func (r *recording) countHistoryUse(pool string) int {
	r.historyUses[pool]++
	return r.historyUses[pool]
}

func (r *recording) warn(text string) { r.warnings = append(r.warnings, text) }

// reserve reports whether a further item is within the limits.
func (r *recording) reserve(bytes int) bool {
	r.bytes += bytes
	if r.bytes > maxRecordingBytes || len(r.entries)+len(r.temporaryTables) >= maxStatements {
		r.isFull = true
	}
	return !r.isFull
}

// The following methods may be called only after all sessions have ended.

func (r *recording) checkLimits() error {
	if !r.isFull {
		return nil
	}
	return sqlerr.New(sqlerr.ProgramLimitExceeded,
		"the command sent more than %d distinct statements or %d MB of them, so no file was written",
		maxStatements, maxRecordingBytes>>20).
		WithHint("Record a part of the test suite. Generated table or schema names make statements distinct.")
}

// lineBreaks replaces the characters that would end a comment.
var lineBreaks = strings.NewReplacer("\n", " ", "\r", " ")

func (r *recording) write(file io.Writer) error {
	all := len(r.entries)
	maps.DeleteFunc(r.entries, func(_ string, e *entry) bool { return e.inMigration && !e.inApplication })
	r.others += all - len(r.entries)

	type block struct{ sql, types, parent string }
	blocks := map[*entry]*block{}
	for _, e := range r.entries {
		sql, types := e.render()
		blocks[e] = &block{sql: sql, types: strings.Join(types, ", ")}
	}
	for pair := range r.loops {
		parent, child := blocks[pair[0]], blocks[pair[1]]
		if parent != nil && child != nil && (child.parent == "" || parent.sql < child.parent) {
			child.parent = parent.sql
		}
	}
	sorted := slices.SortedFunc(maps.Values(blocks), func(a, b *block) int {
		return cmp.Or(strings.Compare(a.sql, b.sql), strings.Compare(a.types, b.types), strings.Compare(b.parent, a.parent))
	})

	out := bufio.NewWriter(file)
	fmt.Fprint(out, header)
	for _, table := range slices.Sorted(maps.Keys(r.temporaryTables)) {
		fmt.Fprintln(out, "-- foreshadow: temporary table", lineBreaks.Replace(table))
	}
	for _, b := range slices.CompactFunc(sorted, func(a, b *block) bool { return a.sql == b.sql }) {
		fmt.Fprintln(out)
		if b.parent != "" {
			fmt.Fprintln(out, "-- foreshadow: repeated for each row of:", lineBreaks.Replace(b.parent))
		}
		if b.types != "" {
			fmt.Fprintln(out, "-- foreshadow: types", b.types)
		}
		fmt.Fprintf(out, "%s;\n", b.sql)
	}
	return out.Flush()
}

func (r *recording) summarize(out io.Writer, file string) {
	fmt.Fprintf(out, "foreshadow: wrote %s; distinct statements: %d; left out, such as migrations and COMMIT: %d\n",
		file, len(r.entries), r.others)
}

func (r *recording) printWarnings(out io.Writer) {
	if r.tooLong > 0 {
		r.warn(fmt.Sprintf("statements left out because they exceed %d MB: %d", maxStatementBytes>>20, r.tooLong))
	}
	for _, warning := range r.warnings {
		fmt.Fprintln(out, "foreshadow: warning:", warning)
	}
}
