package findings

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"foreshadow/sql/quote"
)

// holder is something that keeps vacuum from removing or freezing rows.
type holder struct {
	Name, Database, Application string
	Role                        string // of a session, as SQL
	IdleSince                   string // in seconds since 1970; identifies a transaction if XID is empty
	XID                         string
	Age, Seconds                float64 // in transactions, and in time if that is known

	Slot, Prepared, Reader bool // otherwise it is a session
	Active                 bool // a slot has a consumer, or a session has worked recently
	Elsewhere              bool // it belongs to another database
	Writes                 bool // XID is its own transaction, and not its snapshot
	CatalogOnly            bool
}

// readHolders returns the holders from every source that can be read, oldest first.
func readHolders(ctx context.Context, f *finder) (all []holder) {
	sources := []string{"slots", "transactions", "sessions"}
	if f.server.Aurora {
		sources = append(sources, "readers")
	}
	for _, source := range sources {
		found, err := queryOne[struct{ Holders []holder }](ctx, f.db, script("holding_"+source))
		if f.list.Record(source+" that hold vacuum back", err) {
			all = append(all, found.Holders...)
		}
	}

	// A snapshot that was taken while an older transaction runs has the same age, but is not the cause.
	running := map[string]bool{}
	for _, h := range all {
		running[h.XID] = running[h.XID] || h.Writes
	}
	all = slices.DeleteFunc(all, func(h holder) bool { return !h.Writes && running[h.XID] })

	slices.SortStableFunc(all, func(a, b holder) int { return cmp.Compare(b.Age, a.Age) })
	return all
}

// Alone returns a list with only this holder.
func (h holder) Alone() []holder { return []holder{h} }

// IsSession reports whether the holder is a client's session on this server.
func (h holder) IsSession() bool { return !h.Slot && !h.Prepared && h.Database != "" }

// String names the holder in a sentence.
func (h holder) String() string {
	switch {
	case h.Slot:
		return "replication slot " + h.Name
	case h.Reader:
		return "a transaction on reader " + h.Name
	case h.Prepared:
		return "prepared transaction " + quote.Literal(h.Name) + " in database " + h.Database
	case h.Database == "":
		return fmt.Sprintf("a transaction on standby %q (process %s)", h.Application, h.Name)
	}
	return fmt.Sprintf("the transaction of process %s (application %q) in database %s", h.Name, h.Application, h.Database)
}
