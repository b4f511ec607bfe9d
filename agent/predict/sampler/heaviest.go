package sampler

import (
	"context"
	"fmt"

	"foreshadow/agent/postgres/catalog"
)

// HeavyStatement is a statement with its share of all execution time since the statistics were reset.
type HeavyStatement struct {
	Text  string  `json:"statement"`
	Calls int64   `json:"calls"`
	Share float64 `json:"share_of_time"`
}

// Heaviest returns the statements of the current database that took the most time, without their constants. It returns
// pgx.ErrNoRows if pg_stat_statements is not installed.
func Heaviest(ctx context.Context, db querier, limit int) ([]HeavyStatement, error) {
	var schema string
	if err := db.QueryRow(ctx, sqlFile("extension")).Scan(&schema, nil, nil); err != nil {
		return nil, err
	}

	all, err := catalog.Rows[HeavyStatement](ctx, db, fmt.Sprintf(sqlFile("heaviest"), schema), ownText.String(), limit)
	for i := range all {
		all[i].Text = sanitize(all[i].Text)
	}
	return all, err
}
