package seed

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"foreshadow/sql/quote"
)

// repairRounds limits the search for free combinations. Each round resolves most of the remaining collisions.
const repairRounds = 12

// repairer makes the keys of a table's new rows unique while they are in the staging table.
type repairer struct {
	db         *session
	t          *table
	randomSeed int64
	secured    bool // row security is in use; reassigning a row could expose it to other users
	report     *Report
}

// repair resolves the collisions of all keys that copying alone cannot keep unique.
func (r *repairer) repair(ctx context.Context) error {
	for range min(2, len(r.t.repairKeys)) { // a repair may break another key with the same column
		for _, k := range r.t.repairKeys {
			if err := r.repairKey(ctx, k); err != nil {
				return err
			}
		}
	}
	return r.dropOrphans(ctx)
}

// repairKey resolves collisions by pointing a reference at another parent, chosen with the random seed, or by
// generating a new value for the key's text column. Rows without a free combination are dropped and reported. With row
// security, only texts are changed.
func (r *repairer) repairKey(ctx context.Context, k *key) error {
	movable := movables(r.t, k)
	// Prefer changing a title or file name: a row of a large parent rarely fits a small parent.
	if r.secured || k.spare != nil && !k.words {
		movable = nil
	}

	for round := range repairRounds {
		n, err := r.collisions(ctx, k)
		if err != nil || n == 0 {
			return err
		}
		if k.number != nil && round == 0 {
			if done, err := r.renumber(ctx, k); done || err != nil {
				return err
			}
		}

		if len(movable) == 0 || round == repairRounds-1 {
			if renewed, err := r.renewText(ctx, k); renewed || err != nil {
				return err
			}
			return r.giveUp(ctx, k, n)
		}
		if err := r.move(ctx, k, movable[round%len(movable)], round); err != nil {
			return err
		}
	}
	return nil
}

// renumber gives colliding rows the next unused numbers within their parents. It returns false if the type or a check
// constraint prevents that.
func (r *repairer) renumber(ctx context.Context, k *key) (bool, error) {
	others := filter(k.columns, func(name string) bool { return name != k.number.name })
	return succeeded(r.db.execf(ctx, sqlFile("renumber"), r.t.stageName, r.t.from(), k.number.ident(),
		quote.List(others, quote.Ident)))
}

// succeeded reports whether an update succeeded. Overflows and check violations return false without an error.
func succeeded(err error) (bool, error) {
	if hasState(err, "22003", "23514") {
		return false, nil
	}
	return err == nil, err
}

// renewText gives colliding rows new texts. It returns false if the key has no text, if the text may name a permission,
// or if a constraint prevents the change.
func (r *repairer) renewText(ctx context.Context, k *key) (bool, error) {
	if k.spare == nil || r.secured && k.words {
		return false, nil
	}
	c := k.spare.column.ident()
	return succeeded(r.db.execf(ctx, `UPDATE %s n SET %s = %s FROM foreshadow_seed.collisions c
		WHERE n."fs$j" = c.j`, r.t.stageName, c, k.spare.value("n."+c, `n."fs$j"`)))
}

// giveUp sets a nullable column of the key to NULL, or else deletes the rows. With row security it always deletes them,
// because policies often treat NULL as visible to all.
func (r *repairer) giveUp(ctx context.Context, k *key, n int64) error {
	for _, name := range k.columns {
		if c := r.t.column(name); !r.secured && !c.notNull && k.predicate == "" && !k.nulls &&
			(slices.Contains(k.terms, name) || slices.Contains(k.terms, quote.Ident(name))) {
			r.report.note(r.t, CheckNote, "%d new rows have no %s: no free combination for %s", n, name, k.name)
			return r.db.execf(ctx, `UPDATE %s n SET %s = NULL FROM foreshadow_seed.collisions c
				WHERE n."fs$j" = c.j`, r.t.stageName, quote.Ident(name))
		}
	}
	r.t.lost += n
	r.report.note(r.t, CheckNote, "%d rows left out: no free combination for %s", n, k.name)
	return r.db.execf(ctx, `DELETE FROM %s n USING foreshadow_seed.collisions c WHERE n."fs$j" = c.j`, r.t.stageName)
}

func (r *repairer) dropOrphans(ctx context.Context) error {
	for _, f := range r.t.fks {
		for left := r.t.lost; f.parent == r.t && !f.inferred && left > 0; r.t.lost += left {
			tag, err := r.db.Exec(ctx, fmt.Sprintf("DELETE FROM %s c WHERE %s AND NOT EXISTS (SELECT FROM %[1]s p WHERE %[3]s)",
				r.t.stageName, f.orphan(), f.on("p", "c")))
			if err != nil {
				return err
			}
			left = tag.RowsAffected()
		}
	}
	return nil
}

// movables returns the references that may point to any parent: single columns that no other reference shares. The
// reference with the most parents comes first.
func movables(t *table, k *key) []*foreignKey {
	var out []*foreignKey
	for _, name := range k.columns {
		f := t.reference(name)
		if f != nil && f.isPlain() && f.parent != t && len(f.shared) == 0 {
			out = append(out, f)
		}
	}
	slices.SortStableFunc(out,
		func(x, y *foreignKey) int { return cmp.Compare(y.parent.n+y.parent.m, x.parent.n+x.parent.m) })
	return out
}

// collisions stores the new rows whose key duplicates an existing or earlier new row in foreshadow_seed.collisions.
// It returns their number.
func (r *repairer) collisions(ctx context.Context, k *key) (int64, error) {
	var terms, names, known []string
	for i, term := range k.terms {
		name := fmt.Sprintf("e%d", i)
		terms, names, known = append(terms, "("+term+") AS "+name), append(names, name),
			append(known, name+" IS NOT NULL")
	}
	where, notNull := "", ""
	if k.predicate != "" {
		where = " WHERE " + k.predicate
	}
	if !k.nulls {
		notNull = " WHERE " + strings.Join(known, " AND ")
	}
	var n int64
	err := r.db.execf(ctx, sqlFile("collisions"), strings.Join(names, ", "), strings.Join(terms, ", "), r.t.stageName, where,
		r.t.from(), notNull)
	if err == nil {
		err = r.db.scan(ctx, &n, "SELECT count(*) FROM foreshadow_seed.collisions")
	}
	return n, err
}

// move gives each colliding row another parent. A single-column key takes the newest unused parents. A wider key takes
// random parents, because most combinations are free.
func (r *repairer) move(ctx context.Context, k *key, f *foreignKey, round int) error {
	fk, ref := quote.Ident(f.columns[0]), quote.Ident(f.refColumns[0])
	if len(k.columns) == 1 {
		return r.db.execf(ctx, sqlFile("unused_parents"), r.t.stageName, fk, ref, f.parent.from(), r.t.from())
	}

	parentTime, rowTime := "NULL::timestamptz", "NULL"
	if r.t.created() && f.parent.created() && round < repairRounds/2 { // prefer parents that precede the row
		parentTime, rowTime = f.parent.time.at("p"), r.t.time.at("n")
	}
	return r.db.execf(ctx, sqlFile("random_parents"), r.t.stageName, fk, ref, f.parent.from(), r.randomSeed+int64(round),
		parentTime, rowTime)
}
