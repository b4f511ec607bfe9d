package successor

import (
	"cmp"
	"context"
	"fmt"
	"foreshadow/agent/postgres/catalog"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
)

// compareEvery is the interval of the per-database comparison, which opens a session in each database.
const compareEvery = 10 * time.Minute

type comparison struct {
	at                     time.Time
	extensions, collations []string // the differences
	hot                    []pages
	size                   int64 // of the primary's databases
}

// compare compares the extensions and collations of every database with the primary's.
func (k *Keeper) compare(ctx context.Context, s *successor, l *checklist) error {
	if now := k.opts.Now(); now.Sub(s.comparison.at) >= compareEvery {
		t := comparison{at: now}
		err := k.source.eachDatabase(ctx, func(name string, conn *pgx.Conn) error {
			if err := conn.QueryRow(ctx, "SELECT $1::int8 + pg_database_size(current_database())", t.size).Scan(&t.size); err != nil {
				return err
			}
			theirs, err := versionsOf(catalog.Dependencies(ctx, conn))
			if err != nil {
				return err
			}

			own, err := session(ctx, k.dsn(s, name))
			if err != nil {
				return err
			}
			defer own.Close(context.WithoutCancel(ctx))

			ours, err := versionsOf(catalog.Dependencies(ctx, own))
			for _, n := range theirs.sorted() {
				if ours[n] == theirs[n] {
					continue
				}
				text := fmt.Sprintf("%s in %s: %s instead of %s", n.name, name, cmp.Or(ours[n], "none"), cmp.Or(theirs[n], "none"))
				if n.kind == "extension" {
					t.extensions = append(t.extensions, text)
				} else {
					t.collations = append(t.collations, text)
				}
			}
			return err
		})
		if err != nil {
			return err
		}
		if t.hot, err = k.source.hot(ctx, s.record.Config); err != nil {
			k.opts.Log.Warn("could not read the primary's hot pages", "successor", s.record.Config.Name, "error", err)
			t.hot = s.comparison.hot
		}
		s.comparison = t
	}

	same := func(item string, differences []string, needed string) {
		l.add(item, len(differences) == 0, cmp.Or(strings.Join(differences, "; "), "the same"), needed)
	}
	same("extensions", s.comparison.extensions, "the primary's extensions in its versions")
	same("collations", s.comparison.collations, "the primary's collation versions")
	return nil
}
