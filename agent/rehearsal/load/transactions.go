package load

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/forecast"
	"foreshadow/forecast/series"
	"foreshadow/sql/statement"
)

const (
	maxGroups          = 80
	maxVariants        = 4 // groups for one kind of transaction
	maxGroupSeconds    = 1.0
	minBusyLockSamples = 3
)

// readTransactions gives the load the shapes of the primary's write transactions since a time.
func (p *Projection) readTransactions(ctx context.Context, s rehearsal.Source, since time.Time) error {
	if s.Written == nil {
		return nil
	}
	written, err := s.Written(ctx, since)
	if err != nil {
		return err
	}

	var ages map[string][]forecast.Reading
	if s.Readings != nil && len(written) > 0 {
		var ids []string
		for _, t := range written {
			for _, write := range t.Writes {
				ids = append(ids, lockSeries(write))
			}
		}
		if ages, err = s.Readings(ctx, ids, since); err != nil {
			return err
		}
	}
	p.groups = transactionGroups(p.Statements, written, ages)
	return nil
}

func lockSeries(write string) string {
	_, table, _ := strings.Cut(write, " ")
	return series.LockWriters.Of(table)
}

// transactionGroups groups the statements whose writes were observed in one transaction, and records in the statements
// how they write. Each statement contributes the transaction's share of such writes. An ORM has a statement for each
// set of changed columns, so one kind of transaction can yield several groups.
func transactionGroups(statements []workload.Statement, written []forecast.Transactions,
	ages map[string][]forecast.Reading) (out []workload.Group) {
	writers := writers(statements)
	all := map[string]int64{}
	for _, t := range written {
		for _, w := range t.Writes {
			all[w] += t.Count
		}
	}

	described := map[int]bool{}
	for _, t := range written {
		candidates := make([][]writer, len(t.Writes))
		for n, w := range t.Writes {
			candidates[n] = likelyWriters(writers[withoutSchema(w)], t.Shapes, n)
			for k := range candidates[n] {
				candidates[n][k].rate *= float64(t.Count) / float64(all[w])
				if i := candidates[n][k].index; t.Shapes != nil && !described[i] { // the most frequent transaction decides
					statements[i].HotRows = t.Shapes[n].HotRows
					statements[i].NullColumns = t.Shapes[n].Null
					described[i] = true
				}
			}
		}

		for range maxVariants {
			g := takeGroup(candidates, t.Shapes)
			if len(g.Statements) > 1 && g.Rate > 0 && len(out) < maxGroups {
				g.Duration = TransactionDuration(ages[lockSeries(t.Writes[0])], writeRate(writers, t.Writes[0]))
				out = append(out, g)
			}
		}
	}
	return out
}

// takeGroup groups the most frequent candidate for each write, and subtracts the group's rate from theirs. A write has
// no candidates if a trigger or a statement outside the load makes it.
func takeGroup(candidates [][]writer, shapes []forecast.WriteShape) workload.Group {
	g := workload.Group{Rate: math.Inf(1)}
	var taken []*writer
	for n, own := range candidates {
		if len(own) == 0 {
			continue
		}
		slices.SortStableFunc(own, func(a, b writer) int { return cmp.Compare(b.rate, a.rate) })
		taken = append(taken, &own[0])
		g.Rate = min(g.Rate, own[0].rate)
		if !slices.Contains(g.Statements, own[0].index) {
			g.Statements = append(g.Statements, own[0].index)
			if shapes != nil {
				g.Classes = append(g.Classes, shapes[n].Classes)
			}
		}
	}

	for _, w := range taken {
		w.rate -= g.Rate
	}
	return g
}

// TransactionDuration estimates how long the transactions that write to a table last, from the sampled age of the
// oldest one. A batch job can distort the ages, so the result is limited by what Little's law gives for the rate.
func TransactionDuration(ages []forecast.Reading, rate float64) time.Duration {
	var busy []float64
	for _, age := range ages {
		if age.Value > 0 {
			busy = append(busy, age.Value)
		}
	}
	if len(busy) < minBusyLockSamples {
		return 0
	}

	// A sample finds a single transaction halfway on average, and the oldest of many near its end.
	slices.Sort(busy)
	share := float64(len(busy)) / float64(len(ages))
	byAge := (2 - share) * busy[len(busy)/2]
	concurrent := -math.Log(1 - float64(len(busy))/float64(len(ages)+1))
	return time.Duration(min(byAge, concurrent/rate, maxGroupSeconds) * float64(time.Second))
}

// withoutSchema removes the schema from a change such as "insert public.orders", because most statements omit it.
func withoutSchema(write string) string {
	change, table, _ := strings.Cut(write, " ")
	_, name, _ := strings.Cut(table, ".")
	return change + " " + name
}

// writer is a statement that changes a table.
type writer struct {
	index    int
	rate     float64
	assigned []string // columns
}

// writers returns the statements for each kind of change to a table, such as "insert orders".
func writers(statements []workload.Statement) map[string][]writer {
	kinds := map[string][]string{"INSERT": {"insert"}, "UPDATE": {"update"}, "DELETE": {"delete"},
		"MERGE": {"insert", "update", "delete"}}
	out := map[string][]writer{}
	for i, s := range statements {
		parsed, err := statement.Parse(s.Text)
		if err != nil || parsed.Kind != statement.Write {
			continue
		}
		changes := kinds[parsed.Command]
		if parsed.UpdatesOnConflict {
			changes = []string{"insert", "update"}
		}

		w := writer{index: i, rate: s.Rate}
		for _, p := range parsed.Parameters {
			if p.Place == statement.Set {
				w.assigned = append(w.assigned, p.Column)
			}
		}
		for _, r := range parsed.Relations {
			for _, change := range changes {
				if r.Written {
					out[change+" "+r.Name] = append(out[change+" "+r.Name], w)
				}
			}
		}
	}
	return out
}

// writeRate returns the calls per second of the statements that change the table of a write.
func writeRate(writers map[string][]writer, write string) (rate float64) {
	_, table, _ := strings.Cut(withoutSchema(write), " ")
	for _, change := range []string{"insert ", "update ", "delete "} {
		for _, w := range writers[change+table] {
			rate += w.rate
		}
	}
	return rate
}

// likelyWriters returns a copy of the candidates for a transaction's n-th write. If some assign a value from an earlier
// write, as when a row is made to point to its new state, it returns only those.
func likelyWriters(candidates []writer, shapes []forecast.WriteShape, n int) []writer {
	isFromEarlierWrite := func(column string) bool {
		class, varies := shapes[n].Classes[column]
		return varies && slices.ContainsFunc(shapes[:n], func(earlier forecast.WriteShape) bool {
			return slices.Contains(slices.Collect(maps.Values(earlier.Classes)), class)
		})
	}
	linked := slices.DeleteFunc(slices.Clone(candidates), func(w writer) bool {
		return shapes == nil || !slices.ContainsFunc(w.assigned, isFromEarlierWrite)
	})
	if len(linked) > 0 {
		return linked
	}
	return slices.Clone(candidates)
}
