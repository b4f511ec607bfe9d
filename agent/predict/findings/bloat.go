package findings

import (
	"context"
	"errors"
)

// bloated is a table, TOAST table or B-tree index, with the size that its live rows need.
type bloated struct {
	subject
	Table                    uint32
	Object, Name, TableLabel string
	On                       string // the table of an index
	Index                    bool
	Rows, Bytes, Needed      float64
	ToastBytes               float64 // a rewrite copies them too
	DatabaseBytes            float64
}

// IsSmall reports whether a rewrite blocks the table for no more than a few seconds.
func (b *bloated) IsSmall() bool { return b.Needed+b.ToastBytes < 32<<20 && b.Bytes < 1<<30 }

// bloatFactor is far above both the error of the estimate and the free space of a healthy relation.
const bloatFactor = 4

func checkBloat(ctx context.Context, f *finder) error {
	relations, err := query[bloated](ctx, f.db, script("bloat"), LockedTables(ctx, f.db, &f.list))
	addBloated(f, "table_bloat", relations)

	toastTables, toastErr := query[bloated](ctx, f.db, script("bloat_toast"))
	addBloated(f, "toast_bloat", toastTables)
	return errors.Join(err, toastErr)
}

func addBloated(f *finder, tableKind string, relations []*bloated) {
	disk := f.disk("host")
	for _, b := range relations {
		wasted := b.Bytes - b.Needed
		if b.Bytes < bloatFactor*b.Needed || wasted < min(1<<30, b.DatabaseBytes/10) || f.held[b.TableLabel] {
			continue
		}

		// New rows reuse a table's free space, but the sparse pages of an index take only the keys in their range.
		kind, severity := tableKind, Info
		if b.Index {
			kind = "index_bloat"
		}
		crowdsDisk := disk.Max > 0 && wasted > (disk.Max-disk.Current)/2
		isLargeIndex := b.Index && b.Rows > 0 && wasted > b.DatabaseBytes/10
		if crowdsDisk || isLargeIndex || wasted > max(1<<30, b.DatabaseBytes/3) {
			severity = Warning
		}
		f.add(tableKind, b, privateSubject(kind, b.Object, severity, b.Table))
	}
}
