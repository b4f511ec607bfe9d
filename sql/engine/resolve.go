package engine

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"foreshadow/sql/quote"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// sessionContext is the session state that a statement's meaning depends on. path is the search path. key also covers
// the role, the mirror's server (replaced after any schema or privilege change) and the settings that affect literals.
// asOf is foreshadow.as_of, or nil for now. names covers the search path and role; as in PostgreSQL, a prepared
// statement is analyzed again when they change.
type sessionContext struct {
	asOf  *string
	path  []string
	key   string
	names string
}

func sessionContextOf(ctx context.Context, mirror *backend) (now sessionContext, _ error) {
	at := moment{mirror.Schema(ctx), time.Now().Truncate(offsetsChange)}
	if mirror.last != nil && mirror.lastAt == at && mirror.steady() {
		return *mirror.last, nil
	}
	mirror.last = nil
	rows, err := mirror.Query(ctx, surroundingsSQL)
	if err != nil {
		return now, err
	}
	if len(rows) != 1 || json.Unmarshal([]byte(text(rows[0][1])), &now.path) != nil {
		return now, sqlerr.New(sqlerr.Internal, "the private PostgreSQL server returned no search path")
	}
	now.asOf, now.key, now.names = rows[0][0], text(rows[0][2]), text(rows[0][3])
	if mirror.steady() {
		mirror.last, mirror.lastAt = &now, at
	}
	return now, nil
}

// offsetsChange is the granularity of time zone offset changes.
const offsetsChange = 15 * time.Minute

// moment identifies a schema version and a period in which no zone changes its offset.
type moment struct {
	schema int
	since  time.Time
}

// resolvedRelation is a relation as the mirror resolved its name with the session's search_path.
type resolvedRelation struct {
	*rewrite.Relation
	kind           string
	system         bool   // a catalog or temporary relation of the mirror
	policies       bool   // row-level security is enabled
	rowSecurity    bool   // row-level security applies to the role
	denied         bool   // the login is an approver without CONNECT
	uncaptured     string // a partition or child table whose rows are not in the WAL
	viewDefinition string
	union          string            // query over a parent and its children, if their generated columns differ
	filtered       bool              // a view whose owner is subject to row-level security
	secret         bool              // a view that must not leak the rows it filters out
	schemas        map[string]string // schemas of unqualified tables in the definition
}

// maxViews limits view nesting, and maxKnown the relations cached per session.
const (
	maxViews = 50
	maxKnown = 1000
)

// knownRelations caches a session's resolved relations and column types for one surroundings key.
type knownRelations struct {
	key   string
	named map[string]*resolvedRelation
	types map[uint32]rewrite.Type
}

// resolve resolves the statement's names and expands views. An unknown name is treated as the mirror's, so that
// PostgreSQL reports the error.
func (k *knownRelations) resolve(
	ctx context.Context, mirror *backend, q *rewrite.Query, key string,
) (map[string]*resolvedRelation, error) {
	if k.named == nil || k.key != key || len(k.named) > maxKnown {
		*k = knownRelations{key, map[string]*resolvedRelation{}, map[uint32]rewrite.Type{}}
	}
	rels := map[string]*resolvedRelation{}
	for depth := 0; ; depth++ {
		var met, unknown []string
		for _, n := range q.Relations() {
			key := n.Key()
			// An expanded view reappears if another view reads it.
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
				rels[key] = &resolvedRelation{system: true}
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

func lookUp(ctx context.Context, mirror *backend, keys []string, rels map[string]*resolvedRelation) error {
	if len(keys) == 0 {
		return nil
	}
	rows, err := mirror.Query(ctx, resolveSQL, quote.Array(keys))
	if err != nil {
		return err
	}

	outside, err := mirror.lacksConnect(ctx)
	if err != nil {
		return err
	}
	for _, r := range rows {
		n := &resolvedRelation{Relation: &rewrite.Relation{Schema: text(r[2]), Name: text(r[3])}, kind: text(r[4]),
			system: isTrue(r[5]), rowSecurity: isTrue(r[6]), viewDefinition: text(r[8]), uncaptured: text(r[14]),
			secret: isTrue(r[15]), policies: isTrue(r[17]), filtered: isTrue(r[18]), union: text(r[19])}
		n.Parent, n.Bare = n.kind == "p" || isTrue(r[7]), n.kind == "p" && !isTrue(r[7])
		n.Sequence = n.kind == "S"
		n.Default = rewrite.Collation{Collated: isTrue(r[11]), Cased: isTrue(r[12]), Recoded: text(r[13]) != "UTF8",
			Bytewise: text(r[13]) == "SQL_ASCII"}
		if err := decode(r, map[int]any{1: &n.OID, 9: &n.Columns, 10: &n.Key, 16: &n.schemas, 20: &n.Numbers}); err != nil {
			return err
		}
		n.denied = outside && n.Schema != "foreshadow"
		rels[text(r[0])] = n
	}
	return nil
}

// describe looks up and caches the types that package types does not know.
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
	rows, err := mirror.Query(ctx, typesSQL, quote.Array(unknown))
	if err != nil {
		return nil, err
	}
	for _, r := range rows {
		var oid uint32
		t := rewrite.Type{Name: text(r[1]), Enum: isTrue(r[2]), Styled: isTrue(r[4]), Monetary: isTrue(r[6])}
		if err := decode(r, map[int]any{0: &oid, 3: &t.Equal, 5: &t.Labels}); err != nil {
			return nil, err
		}
		k.types[oid] = t
	}
	return k.types, nil
}
