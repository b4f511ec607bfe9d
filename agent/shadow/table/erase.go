package table

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/history"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

//go:embed erase.sql
var eraseSQL string

var eraseFragment = duckdb.Templates(eraseSQL, nil)

// Selection identifies the data to erase: the rows that ever had one of the Keys in the Columns or, without Keys, all
// values of one column.
type Selection struct {
	Columns []string
	Keys    [][]string // in PostgreSQL's text format

	lifetimes [][]any // see erase.sql
}

// Matches counts the selected data.
type Matches struct {
	Versions, Changes int64
	Kept              int64       // current rows and unsealed changes, which are not erased
	First, Last       history.LSN // the range of their commits
	Pins              []string    `json:",omitempty"` // the pins at which an erased version was visible
}

// Add includes the matches of another table.
func (m *Matches) Add(o Matches) {
	if o.Last > 0 && (m.Last == 0 || o.First < m.First) {
		m.First = o.First
	}
	m.Versions, m.Changes, m.Kept = m.Versions+o.Versions, m.Changes+o.Changes, m.Kept+o.Kept
	m.Last, m.Pins = max(m.Last, o.Last), union(m.Pins, o.Pins)
}

// Erased is the permanent record of an erasure from a table. It contains no values.
type Erased struct {
	Matches
	Request uint64
	Hash    string // of the request, whose number is unique only within a cluster
	Column  string `json:",omitempty"` // set if a column was erased
	At      Mark
}

// ErasureNote describes the erasures from the table's history, or returns "" if there were none.
func (t *Table) ErasureNote() string {
	if len(t.Erased) == 0 {
		return ""
	}
	return fmt.Sprintf("part of its history was erased, last by request %d", t.Erased[len(t.Erased)-1].Request)
}

// LastColumnNamed returns the column that had a name most recently, or nil.
func (t *Table) LastColumnNamed(name string) *change.Column {
	if c := columnNamed(t.Latest(), name); c != nil {
		return c
	}
	for _, rel := range slices.Backward(*t.Shapes) {
		if c := columnNamed(&rel, name); c != nil {
			return c
		}
	}
	return nil
}

// columnsFor returns the indexes in rel, oldest column first, of a named column and of its dropped namesakes. It follows
// renames.
func (t *Table) columnsFor(rel *change.Relation, name string) (indexes []int) {
	last := t.LastColumnNamed(name)
	for _, shape := range *t.Shapes {
		c := columnNamed(&shape, name)
		if c == nil || c.AttNum != 0 && c.AttNum != last.AttNum && origin(t.Latest(), c) >= 0 {
			continue
		}
		if i := origin(rel, c); i >= 0 {
			indexes = append(indexes, i)
		}
	}
	slices.Sort(indexes)
	return slices.Compact(indexes)
}

// WasKey reports whether a column was ever part of the table's key.
func (t *Table) WasKey(name string) bool {
	return slices.ContainsFunc(*t.Shapes, func(rel change.Relation) bool {
		return slices.ContainsFunc(t.columnsFor(&rel, name), func(i int) bool { return rel.Columns[i].Key })
	})
}

// knownKey is like PrimaryKey. Under REPLICA IDENTITY FULL, a definition lacks its key if the catalog was not read in time.
func (t *Table) knownKey(rel *change.Relation) []int {
	key := PrimaryKey(rel)
	for _, other := range *t.Shapes {
		if key == nil && rel.Trace == nil && SameShape(rel, &other) {
			key = PrimaryKey(&other)
		}
	}
	return key
}

// Eraser finds and removes the selected data of one table.
type Eraser struct {
	Selection
	Table  *Table
	Conn   *duckdb.Conn
	Sealed int64                       // the last sealed record; later changes are still needed for a segment
	Fetch  func(*OffloadedFile) string // as in Log; nil skips the offloaded files

	counted         map[string]Matches  // by place.Rows
	located         map[string]location // by place.Rows; see Locate
	needsCompaction bool
}

// place is a set of row versions or changes that have the same definition.
type place struct {
	Rows   string // a SELECT with the columns of erase.sql
	Logged bool

	table   string // the table to modify; "" if the rows are current or offloaded
	replace string // the REPLACE list that blanks a row; "" deletes it
	keep    bool   // a deleted row is still current, and moves to the current generation
	shared  bool   // table holds current rows
	gen     *Generation
	file    *OffloadedFile
}

// rowSQL holds the expressions for a row's key, and for whether the row meets the selection's condition.
type rowSQL struct{ Key, Matches string }

// describeRow generates the expressions for rows of a definition. text returns the expression for a column's text.
func (e *Eraser) describeRow(rel *change.Relation, text func(column int) string) rowSQL {
	row := rowSQL{Key: "NULL::VARCHAR", Matches: "false"}
	if e.Keys == nil {
		for _, i := range e.Table.columnsFor(rel, e.Columns[0]) {
			row.Matches += " OR (" + text(i) + ") IS NOT NULL"
		}
		return row
	}

	normalize := func(i int, value string) string { return comparableText(&rel.Columns[i], value) }
	if key := e.Table.knownKey(rel); key != nil {
		row.Key = quote.Join(key, " || ", func(i int) string {
			name := rel.Columns[i].Name // distinguishes this key from one that the table had at another time
			if k := origin(e.Table.Latest(), &rel.Columns[i]); k >= 0 {
				name = e.Table.Latest().Columns[k].Name
			}
			return fmt.Sprintf("'%x' || %s", name, normalize(i, text(i)))
		})
	}

	var stored, wanted []string
	for n, name := range e.Columns {
		found := e.Table.columnsFor(rel, name)
		if found == nil {
			return row
		}
		stored = append(stored, normalize(found[0], text(found[0])))
		wanted = append(wanted, normalize(found[0], fmt.Sprintf("k[%d]", n+1)))
	}
	row.Matches = fmt.Sprintf("(%s) IN (SELECT %s FROM erased_keys)", strings.Join(stored, " || "), strings.Join(wanted, " || "))
	return row
}

func comparableText(c *change.Column, text string) string {
	return eraseFragment("comparable", "c", text, "stored", FieldType(c).DuckDB, "type", FieldType(c).Name,
		"caseless", isCaseless(c))
}

func (g *Generation) text(column int) string {
	return pgText(fmt.Sprintf("c%d", column), g.Types[column])
}

// laterShape is how a generation shows the versions in a storage that it shares.
type laterShape struct {
	rel     *change.Relation
	text    func(column int) string
	applies string // the condition that a version had not ended before that generation
}

func (e *Eraser) laterShapes(store *Generation) (all []laterShape) {
	t := e.Table
	l := t.Layout()
	for n := store.N + 1; n <= l.lastReader(store.N); n++ {
		g := &t.Gens[n-1]
		all = append(all, laterShape{
			rel:     t.ShapeVersion(g.Version),
			text:    func(k int) string { return pgText("("+l.value(store, g, "", k)+")", g.Types[k]) },
			applies: fmt.Sprintf("(hi IS NULL OR hi >= %d)", uint64(t.Epochs.generationStart(n))),
		})
	}
	return all
}

// matchesInAnyShape returns the condition that a version in a storage has one of the keys, also through the default of
// a column that was added later, or in a later type.
func (e *Eraser) matchesInAnyShape(store *Generation) string {
	last := e.describeRow(e.Table.ShapeVersion(store.Version), store.text).Matches
	matches := last
	for _, s := range e.laterShapes(store) {
		if next := e.describeRow(s.rel, s.text).Matches; next != last {
			matches += fmt.Sprintf(" OR (%s AND %s)", s.applies, next)
			last = next
		}
	}
	return "(" + matches + ")"
}

// versionPlace describes rows that have the columns of a generation.
func (e *Eraser) versionPlace(g *Generation, table, rows string) place {
	rel := e.Table.ShapeVersion(g.Version)
	row := e.describeRow(rel, g.text)
	if e.Keys != nil {
		row.Matches = e.matchesInAnyShape(g)
	}

	rows = eraseFragment("versions", "rows", rows, "row", row)
	p := place{Rows: eraseFragment("selected", "rows", rows), table: table, gen: g}
	if e.Keys == nil {
		p.replace = g.blank(e.Table.columnsFor(rel, e.Columns[0]))
	}
	return p
}

// blank returns the REPLACE list that sets columns to NULL.
func (g *Generation) blank(columns []int) string {
	return quote.List(columns, func(i int) string { return fmt.Sprintf("NULL::%s AS c%d", g.Types[i], i) })
}

// versionPlaces lists the places of the row versions in a generation's storage.
func (e *Eraser) versionPlaces(g *Generation) []place {
	t, stored := e.Table, g.Stored(e.Table.OID)
	all := []place{e.versionPlace(g, stored.Past, "SELECT *, rowid AS r FROM "+stored.Past)}
	switch isLive := t.Current().reads(g.N) && (t.Synced || t.Delta > 0); {
	case !isLive: // the last rows before a column change, or before capture of the table ended
		rows := fmt.Sprintf("SELECT *, rowid AS r, %d::UBIGINT AS hi FROM %s", uint64(t.storageEnd(g.N)), stored.Base)
		all = append(all, e.versionPlace(g, stored.Base, rows))
	case g.N == t.Current().N:
		l := t.Layout()
		ended := "FROM " + l.uncompactedIn(g) + " WHERE hi IS NOT NULL"
		all = append(all, e.versionPlace(g, "", ended+" UNION ALL SELECT *, NULL FROM ("+l.current()+")"))
	default:
		all = append(all, e.sharedPlaces(g)...)
	}

	for _, f := range t.Away {
		if f.N == g.N && e.Fetch != nil {
			rows := statement("offloaded", "types", g.Types, "columns", g.ImportColumns("lo", "hi"), "file", e.Fetch(&f))
			p := e.versionPlace(g, "", rows)
			p.file = &f
			all = append(all, p)
		}
	}
	return all
}

// sharedPlaces lists the places outside the history of a generation that the current one shares. Its current rows are
// also the past before the column change, and have the values of dropped columns. That past is erased, as if the rows
// had been copied.
func (e *Eraser) sharedPlaces(g *Generation) (all []place) {
	t, l, base := e.Table, e.Table.Layout(), g.Stored(e.Table.OID).Base
	current := "SELECT *, rowid AS r FROM " + base
	if l.hasDeltas(g) { // Erase skips such a table
		all = append(all, e.versionPlace(g, "", "FROM "+l.uncompactedIn(g)+" WHERE hi IS NOT NULL"))
		current = l.withDeltas("current", g)
	}
	current = fmt.Sprintf("SELECT *, %d::UBIGINT AS hi FROM (%s)", uint64(t.Epochs.generationStart(t.Current().N)), current)
	if e.Keys != nil {
		p := e.versionPlace(g, base, current)
		p.keep, p.shared = true, true
		return append(all, p)
	}

	named := t.columnsFor(t.ShapeVersion(g.Version), e.Columns[0])
	dropped := slices.DeleteFunc(l.droppedColumns(g, t.Current()), func(i int) bool { return !slices.Contains(named, i) })
	if len(dropped) == 0 {
		return all
	}
	p := e.versionPlace(g, base, current+" WHERE false"+list(" OR c%d IS NOT NULL", dropped))
	p.replace, p.shared = g.blank(dropped), true
	return append(all, p)
}

// changePlaces lists the places of a definition's changes. An erased change loses only its values, because the change log
// also maps times to positions.
func (e *Eraser) changePlaces(version int32) []place {
	rel := e.Table.ShapeVersion(version)
	describe := func(packed string) rowSQL {
		return e.describeRow(rel, func(i int) string { return fmt.Sprintf("change_value(%s, %d)", packed, i) })
	}
	rows := func(log, sealed, before, after string) string {
		return eraseFragment("selected", "rows", eraseFragment("changes", "log", log, "oid", e.Table.OID, "version", version,
			"sealed", sealed, "before", describe(before), "after", describe(after)))
	}
	blank := func(packed string) string {
		if e.Keys != nil {
			return "NULL::BLOB"
		}
		for _, i := range e.Table.columnsFor(rel, e.Columns[0]) {
			packed = fmt.Sprintf("unhex(change_without(%s, %d))", packed, i)
		}
		return packed
	}

	const before, after = "unhex(change_packed(oid, version, before))", "unhex(change_packed(oid, version, after))"
	older := fmt.Sprintf("change_row(oid, version, op, %s) AS before, change_row(oid, version, op, %s) AS after, "+
		"CASE WHEN %t THEN pk END AS pk", blank(before), blank(after), e.Keys == nil)
	packed := quote.List([]string{"row_before", "row_after", "told_before", "told_after"},
		func(column string) string { return blank(column) + " AS " + column })
	return []place{
		{Rows: rows("changes", fmt.Sprint("n <= ", e.Sealed), "row_before", "row_after"), Logged: true, table: "changes", replace: packed},
		{Rows: rows("older_log", "true", before, after), Logged: true, table: "older_log", replace: older},
	}
}

func (e *Eraser) places() (all []place) {
	for i := range e.Table.Gens {
		all = append(all, e.versionPlaces(&e.Table.Gens[i])...)
	}
	for i := range *e.Table.Shapes {
		all = append(all, e.changePlaces(int32(i+1))...)
	}
	return all
}

// load copies the selection into temporary tables.
func (e *Eraser) load() error {
	for fragment, rows := range map[string]any{"keys": e.Keys, "lifetimes": e.lifetimes} {
		text, err := json.Marshal(rows)
		if err != nil {
			return err
		}
		if err := e.Conn.Exec(eraseFragment(fragment), string(text)); err != nil {
			return err
		}
	}
	return nil
}

// check fails if the selection cannot be erased from the table.
func (e *Eraser) check() error {
	t := e.Table
	if t.Status() == AwaitingCopy {
		return sqlerr.New(sqlerr.ObjectInUse, "table %q is being copied from the primary", t.Latest().Name).
			WithHint("Try again when foreshadow.operations shows the copy as done.")
	}
	if e.Keys == nil && t.WasKey(e.Columns[0]) {
		return sqlerr.New(sqlerr.FeatureNotSupported, "column %q is or was part of the key of table %q", e.Columns[0], t.Latest().Name).
			WithHint("Erase the rows with ERASE FROM instead.")
	}
	return nil
}

// Find extends the selection to all versions of the matching rows, across changes of their keys, and counts them.
func (e *Eraser) Find() (m Matches, err error) {
	if err := e.check(); err != nil {
		return m, err
	}

	places := e.places()
	for known := -1; len(e.lifetimes) > known; {
		known = len(e.lifetimes)
		if err := e.load(); err != nil {
			return m, err
		}
		if e.Keys == nil {
			break
		}
		if e.lifetimes, err = e.follow(places); err != nil {
			return m, err
		}
	}

	e.counted = map[string]Matches{}
	for _, p := range places {
		found, err := e.count(p)
		if err != nil {
			return m, err
		}
		e.counted[p.Rows] = found
		m.Add(found)
	}
	return m, nil
}

// follow returns the lifetimes that the selected rows belong to.
func (e *Eraser) follow(places []place) (lifetimes [][]any, err error) {
	selected, assigned := []string{eraseFragment("beginFollowing")}, []string{}
	for _, p := range places {
		selected = append(selected, eraseFragment("addSelected", "rows", p.Rows))
		if p.Logged {
			assigned = append(assigned, eraseFragment("addAssigned", "rows", p.Rows))
		}
	}

	for _, sql := range append(selected, assigned...) {
		if err := e.Conn.Exec(sql); err != nil {
			return nil, err
		}
	}
	return e.Conn.Rows(eraseFragment("follow"))
}

func (e *Eraser) count(p place) (m Matches, err error) {
	counts := eraseFragment("count", "rows", p.Rows, "logged", p.Logged)
	err = duckdb.First(e.Conn.Rows(counts)).Scan(&m.Versions, &m.Changes, &m.Kept, &m.First, &m.Last)
	if err == nil && m.Versions > 0 {
		m.Pins, err = duckdb.Collect[string](e.Conn.Rows(eraseFragment("pins", "rows", p.Rows)))
	}
	return m, err
}

// Values returns what the selected versions have in some columns, omitting those with a NULL. Call Find first.
func (e *Eraser) Values(columns []string) (values [][]string, err error) {
	for _, p := range e.places() {
		if p.Logged {
			continue
		}
		list := quote.List(columns, func(name string) string {
			if found := e.Table.columnsFor(e.Table.ShapeVersion(p.gen.Version), name); found != nil {
				return p.gen.text(found[0])
			}
			for _, s := range e.laterShapes(p.gen) {
				if found := e.Table.columnsFor(s.rel, name); found != nil {
					return fmt.Sprintf("CASE WHEN %s THEN %s END", s.applies, s.text(found[0]))
				}
			}
			return "NULL::VARCHAR"
		})

		rows, err := e.Conn.Rows("FROM (SELECT DISTINCT " + list + " FROM (" + p.Rows + ") WHERE selected) WHERE COLUMNS(*) IS NOT NULL")
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			texts := make([]string, len(row))
			for i := range row {
				texts[i], _ = row[i].(string)
			}
			values = append(values, texts)
		}
	}
	return values, nil
}

// RewriteOffloaded calls write for each offloaded file that has selected data, with a SELECT of what remains of it in
// export format. Call Find first.
func (e *Eraser) RewriteOffloaded(write func(old *OffloadedFile, g *Generation, sql string) error) error {
	for _, p := range e.places() {
		if p.file == nil {
			continue
		}
		rest := "FROM (" + p.Rows + ") WHERE NOT selected"
		if p.replace != "" {
			rest = "SELECT * REPLACE (" + p.replace + ") FROM (" + p.Rows + ")"
		}
		found, _, err := duckdb.One[bool](e.Conn, "SELECT bool_or(selected) FROM ("+p.Rows+")")
		if err == nil && found {
			err = write(p.file, p.gen, "SELECT "+p.gen.ExportColumns("lo", "hi")+" FROM ("+rest+")")
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Erase removes the selected local data in the open transaction, and adds the record to the table. Call Attach first.
func (e *Eraser) Erase(record Erased) error {
	if err := e.load(); err != nil {
		return err
	}

	for _, p := range e.places() {
		if p.table == "" || p.shared && !e.needsCompaction {
			continue
		}
		n, err := e.listVictims(p)
		victims := " FROM " + p.table + " WHERE rowid IN (FROM victims)"
		if err == nil && n > 0 && p.replace != "" { // an UPDATE would hold all new values in memory
			err = e.Conn.Exec(duckdb.InsertSQL(p.table, "SELECT * REPLACE ("+p.replace+")"+victims, n))
		}
		if err == nil && n > 0 && p.keep {
			l := e.Table.Layout()
			rows := "SELECT " + l.columnsAs(p.gen, l.generation()) + "lo FROM (SELECT *" + victims + ") b"
			err = e.Conn.Exec(duckdb.InsertSQL(l.stored().Base, rows, n))
		}
		if err == nil && n > 0 {
			err = e.Conn.Exec("DELETE" + victims)
		}
		if err != nil {
			return err
		}
	}

	t := e.Table
	if !slices.ContainsFunc(t.Erased, func(earlier Erased) bool { return earlier.Hash == record.Hash }) {
		t.Erased = append(t.Erased, record)
	}
	t.Changed = true
	return e.Conn.Exec("DROP TABLE IF EXISTS victims; DROP TABLE erased_keys; DROP TABLE lifetimes")
}
