package mirror

import (
	"context"
	"fmt"
	"foreshadow/agent/postgres/catalog"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
)

// fingerprint holds a hash for each part of a database's schema. The key is a relation's OID, a function's negated OID,
// or one of the constants below.
type fingerprint map[int64]int64

const (
	otherPart  int64 = 0
	rolesPart  int64 = 1
	existsPart int64 = 2 // changes when relations or their parts are added or dropped
)

// readChanges rereads only the parts changed by transaction since or later, and takes the rest from last. It returns
// nil if relations or their parts were added or dropped; the caller must then read the whole fingerprint.
func readChanges(ctx context.Context, conn *pgx.Conn, last fingerprint, since string) (fingerprint, error) {
	now, err := readFingerprint(ctx, conn, since)
	if err != nil || now[existsPart] != last[existsPart] {
		return nil, err
	}
	for part, hash := range last {
		if _, read := now[part]; !read && part > existsPart {
			now[part] = hash
		}
	}
	return now, nil
}

// readFingerprint reads all parts if since is nil.
func readFingerprint(ctx context.Context, conn *pgx.Conn, since any) (fingerprint, error) {
	sql := strings.ReplaceAll(sqlFile("fingerprint"), ":all", strconv.FormatBool(since == nil)) // each variant needs a different plan
	return catalog.Map[int64, int64](ctx, conn, sql, since)
}

// changed returns the parts that differ. It omits existsPart, which never changes alone.
func (f fingerprint) changed(now fingerprint) (parts []int64) {
	for part, hash := range now {
		if before, ok := f[part]; !ok || before != hash {
			parts = append(parts, part)
		}
	}
	for part := range f {
		if _, ok := now[part]; !ok {
			parts = append(parts, part)
		}
	}
	slices.Sort(parts)
	return slices.DeleteFunc(parts, func(part int64) bool { return part == existsPart })
}

// joinFingerprints returns a string that changes whenever any fingerprint does.
func joinFingerprints(o Options, all []fingerprint) string {
	var texts []string
	if !o.fixed {
		texts = slices.Clone(o.Databases)
	}
	for _, f := range all {
		var sum int64
		for part, hash := range f {
			if part != existsPart {
				sum ^= hash
			}
		}
		texts = append(texts, fmt.Sprintf("%016x", uint64(sum)))
	}
	return strings.Join(texts, " ")
}
