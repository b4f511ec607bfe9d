package engine

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/sql/rewrite"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

//go:embed resolve.sql
var resolveSQL string

//go:embed surroundings.sql
var surroundingsSQL string

//go:embed types.sql
var typesSQL string

// surroundings are what the meaning of a statement depends on: the schemas that are looked through for names, and
// with them in key the role, the mirror's server, which is another one after any change of the schema or of rights,
// and the settings by which PostgreSQL reads literals. asOf is the session's foreshadow.as_of, nil for now. A prepared
// statement is read again when names differ, as PostgreSQL does: the schemas and the role.
type surroundings struct {
	asOf  *string
	path  []string
	key   string
	names string
}

func surroundingsOf(ctx context.Context, mirror *backend) (surroundings, error) {
	at := moment{mirror.Schema(ctx), time.Now().Truncate(offsetsChange)}
	if mirror.last != nil && mirror.lastAt == at && mirror.steady() {
		return *mirror.last, nil
	}
	now, err := askSurroundings(ctx, mirror)
	if mirror.last = nil; err == nil && mirror.steady() {
		mirror.last, mirror.lastAt = &now, at
	}
	return now, err
}

// offsetsChange is how often a time zone can get another offset.
const offsetsChange = 15 * time.Minute

// moment is the mirror's copy of the schema, and a time in which no zone gets another offset.
type moment struct {
	schema int
	since  time.Time
}

func askSurroundings(ctx context.Context, mirror *backend) (surroundings, error) {
	rows, err := mirror.Query(ctx, surroundingsSQL)
	if err != nil {
		return surroundings{}, err
	}
	var path []string
	if len(rows) != 1 || json.Unmarshal([]byte(text(rows[0][1])), &path) != nil {
		return surroundings{}, sqlerr.New(sqlerr.Internal, "the mirror gave no search path")
	}
	return surroundings{rows[0][0], path, text(rows[0][2]), text(rows[0][3])}, nil
}

// named is a relation as the mirror resolved its name with the session's search_path.
type named struct {
	*rewrite.Relation
	kind           string
	system         bool   // the catalog's, or temporary: the mirror's own
	policies       bool   // it has row-level security, of which a role may be free
	rowSecurity    bool   // it is active for the role
	denied         bool   // to an approver who could not connect to the database
	uncaptured     string // a partition or child table whose rows the log does not have
	viewDefinition string
	union          string            // of a parent and its descendants, if these generate its columns in different ways
	filtered       bool              // a view for whose owner row-level security is active
	secret         bool              // a view whose reader must not learn of the rows that it leaves out
	schemas        map[string]string // of the tables that the definition names without one
}

// maxViews bounds views of views, maxKnown the relations that a session remembers.
const (
	maxViews = 50
	maxKnown = 1000
)

// knownRelations are those that a session has resolved in the surroundings of key, and the types of their columns.
type knownRelations struct {
	key   string
	named map[string]*named
	types map[uint32]rewrite.Type
}

// resolve finds what the statement's names mean and puts views' definitions in their places. A name that the mirror
// does not know is taken for its own, so that PostgreSQL words the error.
func (k *knownRelations) resolve(
	ctx context.Context, mirror *backend, q *rewrite.Query, key string,
) (map[string]*named, error) {
	if k.named == nil || k.key != key || len(k.named) > maxKnown {
		*k = knownRelations{key, map[string]*named{}, map[uint32]rewrite.Type{}}
	}
	rels := map[string]*named{}
	for depth := 0; ; depth++ {
		var met, unknown []string
		for _, n := range q.Relations() {
			key := n.Key()
			// A view that was expanded comes back if another view reads it.
			if r := rels[key]; r != nil && (r.viewDefinition == "" && r.union == "" || n.Only && r.union != "" ||
				slices.Contains(met, key)) {
				continue
			}
			met = append(met, key)
			if rels[key] = k.named[key]; rels[key] == nil {
				unknown = append(unknown, key)
			}
		}
		switch {
		case len(met) == 0:
			return rels, nil
		case depth == maxViews:
			return nil, sqlerr.New(sqlerr.StatementTooComplex, "views of views are more than %d deep", maxViews)
		}
		err := lookUp(ctx, mirror, unknown, k.named)
		for _, key := range unknown {
			if rels[key] = k.named[key]; rels[key] == nil {
				rels[key] = &named{system: true}
			}
		}
		if err != nil || q.Kind != rewrite.Select {
			return rels, err
		}
		for _, key := range met {
			if r := rels[key]; r.viewDefinition != "" {
				err = q.ExpandView(key, r.viewDefinition, r.secret, r.schemas)
			} else if r.union != "" {
				err = q.ExpandParent(key, r.union)
			}
			if err != nil {
				return nil, err
			}
		}
	}
}

func lookUp(ctx context.Context, mirror *backend, keys []string, rels map[string]*named) error {
	if len(keys) == 0 {
		return nil
	}
	rows, err := mirror.Query(ctx, resolveSQL, arrayOf(keys))
	if err != nil {
		return err
	}
	outside, err := mirror.outside(ctx)
	if err != nil {
		return err
	}
	for _, r := range rows {
		n := &named{Relation: &rewrite.Relation{Schema: text(r[2]), Name: text(r[3])}, kind: text(r[4]),
			system: yes(r[5]), rowSecurity: yes(r[6]), viewDefinition: text(r[8]), uncaptured: text(r[14]),
			secret: yes(r[15]), policies: yes(r[17]), filtered: yes(r[18]), union: text(r[19])}
		n.Parent, n.Bare = n.kind == "p" || yes(r[7]), n.kind == "p" && !yes(r[7])
		n.Sequence = n.kind == "S"
		n.Default = rewrite.Collation{Collated: yes(r[11]), Cased: yes(r[12]), Recoded: text(r[13]) != "UTF8",
			Bytewise: text(r[13]) == "SQL_ASCII"}
		for at, part := range map[int]any{1: &n.OID, 9: &n.Columns, 10: &n.Key, 16: &n.schemas} {
			if r[at] != nil && json.Unmarshal([]byte(*r[at]), part) != nil {
				return sqlerr.New(sqlerr.Internal, "the mirror does not describe relations as expected")
			}
		}
		n.denied = outside && n.Schema != "foreshadow"
		rels[text(r[0])] = n
	}
	return nil
}

// describe gives the types of columns that package types does not know. The mirror is asked once for each.
func (k *knownRelations) describe(
	ctx context.Context, mirror *backend, oids []uint32,
) (map[uint32]rewrite.Type, error) {
	unknown := slices.DeleteFunc(oids, func(oid uint32) bool {
		_, known := k.types[oid]
		return known || types.Of(oid, -1).Name != ""
	})
	if len(unknown) == 0 {
		return k.types, nil
	}
	rows, err := mirror.Query(ctx, typesSQL, arrayOf(unknown))
	if err != nil {
		return nil, err
	}
	for _, r := range rows {
		var oid uint32
		t := rewrite.Type{Name: text(r[1]), Enum: yes(r[2]), Styled: yes(r[4]), Monetary: yes(r[6])}
		if _, err := fmt.Sscan(text(r[0])+" "+text(r[3]), &oid, &t.Equal); err != nil {
			return nil, sqlerr.New(sqlerr.Internal, "the mirror gave no types")
		}
		if r[5] != nil && json.Unmarshal([]byte(*r[5]), &t.Labels) != nil {
			return nil, sqlerr.New(sqlerr.Internal, "the mirror gave no labels")
		}
		k.types[oid] = t
	}
	return k.types, nil
}

// text is a value or "" for NULL.
func text(p *string) string {
	if p == nil {
		return ""
	}
	return *p
}

// yes reads a boolean in either of PostgreSQL's spellings.
func yes(p *string) bool { return text(p) == "true" || text(p) == "t" }

// arrayOf is an array for a parameter.
func arrayOf[T any](items []T) string {
	quoted := make([]string, len(items))
	for i, item := range items {
		quoted[i] = `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(fmt.Sprint(item)) + `"`
	}
	return "{" + strings.Join(quoted, ",") + "}"
}
