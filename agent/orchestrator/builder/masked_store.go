package builder

import (
	"context"
	"slices"

	"foreshadow/agent/orchestrator/builder/masking"
	"foreshadow/agent/orchestrator/builder/seed"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
)

func maskStore(m *masking.Masker, store plan.Store, relations []change.Relation) seed.Store {
	if m == nil {
		return store
	}
	return maskedSampler{m.Store(store, relations), store, m, relations}
}

type maskedSampler struct {
	masking.Store
	source    seed.Sampler
	masker    *masking.Masker
	relations []change.Relation
}

// Sorted stops at the first masked column, because the order would tell something about its original values.
func (s maskedSampler) Sorted(ctx context.Context, oid uint32, asOf history.LSN, columns []string) (result.Rows, error) {
	for _, r := range s.relations {
		isMasked := func(column string) bool { return r.OID == oid && s.masker.Masked(r.Schema+"."+r.Name, column) }
		if i := slices.IndexFunc(columns, isMasked); i >= 0 {
			columns = columns[:i]
		}
	}
	sorter, ok := s.source.(seed.Sorter)
	if !ok || len(columns) == 0 {
		return s.Rows(ctx, oid, asOf)
	}
	return s.masker.Store(sorted{sorter, columns}, s.relations).Rows(ctx, oid, asOf)
}

type sorted struct {
	source  seed.Sorter
	columns []string
}

func (s sorted) Rows(ctx context.Context, oid uint32, asOf history.LSN) (result.Rows, error) {
	return s.source.Sorted(ctx, oid, asOf, s.columns)
}

func (s maskedSampler) Count(ctx context.Context, oid uint32, asOf history.LSN) (int64, error) {
	return s.source.Count(ctx, oid, asOf)
}

// Subset receives masked keys from the instance and unmasks them before it queries the source.
func (s maskedSampler) Subset(ctx context.Context, oid uint32, asOf history.LSN, p history.Subset) (result.Rows, error) {
	i := slices.IndexFunc(s.relations, func(r change.Relation) bool { return r.OID == oid })
	if masked := p.Keys; masked != nil && i >= 0 {
		relation := s.relations[i].Schema + "." + s.relations[i].Name
		p.Keys = func(yield func([][]string, error) bool) {
			for keys, err := range masked {
				if err == nil {
					err = s.unmask(relation, p.Columns, keys)
				}
				if !yield(keys, err) {
					return
				}
			}
		}
	}
	return s.masker.Store(subset{s.source, p}, s.relations).Rows(ctx, oid, asOf)
}

func (s maskedSampler) unmask(relation string, columns []string, keys [][]string) error {
	if !slices.ContainsFunc(columns, func(column string) bool { return s.masker.Masked(relation, column) }) {
		return nil
	}
	for _, key := range keys {
		for i, column := range columns {
			original, ok := s.masker.Unmask(relation, column, key[i])
			if !ok {
				return sqlerr.New(sqlerr.FeatureNotSupported,
					"cannot take a sample by column \"%s\" of relation \"%s\"", column, relation).
					WithDetail("Other tables reference the column, and its masking method is not reversible.").
					WithHint("Use fidelity = full, or another method for the column.")
			}
			key[i] = original
		}
	}
	return nil
}

type subset struct {
	source seed.Sampler
	part   history.Subset
}

func (s subset) Rows(ctx context.Context, oid uint32, asOf history.LSN) (result.Rows, error) {
	return s.source.Subset(ctx, oid, asOf, s.part)
}
