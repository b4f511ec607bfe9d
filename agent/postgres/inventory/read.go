package inventory

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json/jsontext"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/sql/quote"
)

// row is a row of sql/rows.sql.
type row struct {
	CatalogName string
	Address
	Kind, Identity   string
	Stored, Readable attributes
}

// dependency is a row of sql/dependencies.sql.
type dependency struct {
	Catalog, OID                     uint32
	Number                           int32
	ReferencedCatalog, ReferencedOID uint32
	ReferencedNumber                 int32
	Type                             string
}

// Read returns the objects of the current database, with the server's roles. Only a superuser sees passwords, user mappings
// and subscriptions. It changes the settings of the session.
func Read(ctx context.Context, conn *pgx.Conn) (*Inventory, error) {
	if _, err := conn.Exec(ctx, catalog.ObjectSettings+"SET search_path = pg_catalog, pg_temp"); err != nil {
		return nil, err
	}
	catalogs, err := catalog.Rows[systemCatalog](ctx, conn, sqlFile("catalogs"))
	if err != nil {
		return nil, fmt.Errorf("list the system catalogs: %w", err)
	}
	catalogs = slices.DeleteFunc(catalogs, func(c systemCatalog) bool { return c.sourceSQL() == "" })

	published := quote.Fill(sqlFile("published"), quote.Fields{"of_agent": catalog.AgentPublications})
	rows, err := catalog.Rows[row](ctx, conn, published+quote.Join(catalogs, "\nUNION ALL\n", systemCatalog.rowsSQL))
	if err != nil {
		return nil, fmt.Errorf("read the system catalogs: %w", err)
	}
	dependencies, err := catalog.Rows[dependency](ctx, conn, sqlFile("dependencies"))
	if err != nil {
		return nil, fmt.Errorf("read the dependencies of objects: %w", err)
	}

	inventory := assemble(catalogs, rows, dependencies)
	return inventory, conn.QueryRow(ctx, "SELECT now()").Scan(&inventory.ReadAt)
}

// assembler turns catalog rows into objects.
type assembler struct {
	objects map[Address]*Object
	classes uint32 // the OID of pg_class
}

func assemble(catalogs []systemCatalog, rows []row, dependencies []dependency) *Inventory {
	a := assembler{objects: map[Address]*Object{}}
	for _, r := range rows {
		a.addObject(r)
		a.setName(r)
	}

	byName := map[string]systemCatalog{}
	for _, c := range catalogs {
		byName[c.Name] = c
	}
	for _, r := range rows { // a reference to a column needs its name
		a.addAttributes(byName[r.CatalogName], r)
	}
	for _, d := range dependencies {
		a.addDependency(d)
	}

	var inventory Inventory
	for _, o := range a.objects {
		if o.Kind == Column {
			link(o, a.objects[Address{o.Catalog, o.OID, 0}])
		}
		if !o.isHidden {
			inventory.Objects = append(inventory.Objects, o)
		}
	}
	for _, o := range inventory.Objects {
		o.Relation = relationOf(o)
	}
	slices.SortFunc(inventory.Objects, func(a, b *Object) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Identity, b.Identity))
	})
	return &inventory
}

func (a *assembler) addObject(r row) {
	if r.CatalogName == "pg_class" {
		a.classes = r.Catalog
	}
	if r.Number != 0 {
		r.Kind = Column
	}
	if a.objects[r.Address] == nil {
		a.objects[r.Address] = &Object{Address: r.Address, Kind: r.Kind, Identity: r.Identity,
			Attributes: map[string]string{}, stored: map[string]string{}}
	}
}

// nameColumns hold the names of objects.
var nameColumns = []string{"relname", "attname", "conname", "tgname", "rulename", "polname", "proname", "typname", "nspname",
	"extname", "oprname", "collname", "stxname", "pubname", "rolname"}

func (a *assembler) setName(r row) {
	o := a.objects[r.Address]
	for _, column := range nameColumns {
		o.Name = cmp.Or(o.Name, r.Stored[column])
	}
}

// attributes holds the values of one row as text. That of an array is a JSON array, and that of NULL is empty.
type attributes map[string]string

// ScanBytes decodes a JSON object. pgx calls it as the rows arrive, so the server produces further ones meanwhile.
func (values *attributes) ScanBytes(object []byte) error {
	*values = attributes{}
	decoder := jsontext.NewDecoder(bytes.NewBuffer(object), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	_, err := decoder.ReadToken()
	for err == nil && decoder.PeekKind() != jsontext.KindEndObject {
		err = values.readField(decoder)
	}
	return err
}

func (values attributes) readField(decoder *jsontext.Decoder) error {
	key, err := decoder.ReadToken()
	if err != nil {
		return err
	}
	name := key.String()

	if decoder.PeekKind() == jsontext.KindString {
		text, err := decoder.ReadToken()
		values[name] = text.String()
		return err
	}
	value, err := decoder.ReadValue()
	values[name] = string(value)
	if value.Kind() == jsontext.KindNull {
		values[name] = ""
	}
	return err
}

// addAttributes adds the values of one row to its object.
func (a *assembler) addAttributes(c systemCatalog, r row) {
	o := a.objects[r.Address]
	readable := maps.Clone(r.Stored)
	for _, key := range c.ForeignKeys {
		a.replaceReferences(key, o, r.Stored, readable)
	}
	maps.Copy(readable, r.Readable)

	var suffix string
	for _, column := range c.furtherKey() {
		suffix += " " + readable[column]
		delete(readable, column)
	}
	for name, value := range readable {
		if value == "" {
			continue
		}
		o.Attributes[name+suffix] = value
		o.stored[name+suffix] = cmp.Or(r.Stored[name], value)
	}
}

// replaceReferences puts names in the place of the OIDs or column numbers of one column. Built-in objects keep their OIDs.
func (a *assembler) replaceReferences(key foreignKey, o *Object, stored, readable map[string]string) {
	column := key.Columns[len(key.Columns)-1]
	if stored[column] == "" {
		return
	}
	refersToColumns := len(key.Columns) == 2
	relation := o.OID
	if owner, isStored := stored[key.Columns[0]]; isStored && refersToColumns {
		relation = parseOID(owner)
	}

	var names []string
	for number := range strings.FieldsFuncSeq(stored[column], func(r rune) bool { return strings.ContainsRune(`[]", `, r) }) {
		name := number
		if refersToColumns {
			if column := a.objects[Address{a.classes, relation, int32(parseOID(number))}]; column != nil && column.Kind == Column {
				name = quote.IdentIfNeeded(column.Name)
			}
		} else if referenced := a.objects[Address{key.Catalog, parseOID(number), 0}]; referenced != nil {
			name = referenced.Identity
		}
		names = append(names, name)
	}
	readable[column] = strings.Join(names, ", ")
}

// parseOID returns 0 for a text that is not an OID, such as the number of a system column.
func parseOID(text string) uint32 {
	oid, _ := strconv.ParseUint(text, 10, 32)
	return uint32(oid)
}

func (a *assembler) addDependency(d dependency) {
	dependent := a.objects[Address{d.Catalog, d.OID, d.Number}]
	referenced := a.objects[Address{d.ReferencedCatalog, d.ReferencedOID, d.ReferencedNumber}]
	if dependent == nil || referenced == nil {
		return
	}
	if d.Type == "n" { // a normal dependency, which needs CASCADE
		referenced.Dependents = append(referenced.Dependents, dependent)
		return
	}

	link(dependent, referenced)
	if d.Type == "i" {
		dependent.IsInternal = true
		dependent.isHidden = dependent.Kind == Type
	}
	if dependent.Kind == Sequence && referenced.Kind == Column {
		dependent.Attributes[OwnedBy] = referenced.Identity
		dependent.stored[OwnedBy] = fmt.Sprint(referenced.Address)
	}
}

func link(part, parent *Object) {
	part.Parents = append(part.Parents, parent)
	parent.Dependents = append(parent.Dependents, part)
}

// relationOf returns the table or view to which an object belongs. The part of a partition also has that of the partitioned
// table as its parent, so the nearest relation counts.
func relationOf(o *Object) *Object {
	seen := map[*Object]bool{}
	for pending := []*Object{o}; len(pending) > 0; pending = pending[1:] {
		candidate := pending[0]
		if candidate.Is(Table, View, MaterializedView, "foreign table", "composite type") {
			return candidate
		}
		if !seen[candidate] {
			seen[candidate] = true
			pending = append(pending, candidate.Parents...)
		}
	}
	return nil
}
