package builder

import (
	"context"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/agent/orchestrator/builder/masking"
	"foreshadow/agent/orchestrator/builder/planonly"
	"foreshadow/agent/orchestrator/plan"
)

// PlannerStatistics returns the primary's planner statistics, masked if m is not nil. Masking casts values to column
// types, which can run user-defined code, so connect must open a session that is not a superuser.
func PlannerStatistics(ctx context.Context, source plan.Source, connect func(context.Context, string) (*pgx.Conn, error),
	name string, m *masking.Masker) (planonly.Statistics, error) {
	s, err := source.ReadStatistics(ctx)
	if err != nil || m == nil {
		return s, err
	}
	conn, err := connect(ctx, name)
	if err != nil {
		return s, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	return s, s.Mask(ctx, conn, m.Mask)
}

// installStatistics gives a plan-only instance the relation sizes and planner statistics projected to its horizon.
func (b *build) installStatistics(ctx context.Context) (report fidelity.Report, err error) {
	c := b.Config
	source, err := b.Sources(c.Source)
	if err != nil {
		return report, err
	}

	server := b.server
	b.Progress.Enter("indexes and constraints")
	notes, err := server.Complete(ctx, c.Name, b.searchPath, b.post)
	if err != nil {
		return report, err
	}
	for _, n := range notes {
		report.Omit(n.Object, n.Text)
	}

	b.Progress.Enter("statistics")
	conn, err := server.Connect(ctx, c.Name)
	if err != nil {
		return report, err
	}
	defer conn.Close(context.WithoutCancel(ctx))

	to, err := PlannerStatistics(ctx, source, server.ConnectToFill, c.Name, b.masker)
	if err != nil {
		return report, err
	}
	if !c.Horizon.IsZero() {
		rows := map[string]float64{}
		for _, g := range c.DataSeed.Growth {
			rows[g.Relation] = float64(g.Rows)
			report.Rows = append(report.Rows, fidelity.Row{Relation: g.Relation, SourceRows: g.RowsNow, ProjectedRows: g.Rows,
				ActualRows: 0, SizeBytes: -1, CheckName: fidelity.CheckRows, Result: "none; the planner expects the projected ones"})
		}
		to = to.Project(planonly.Projection{At: c.Horizon, Rows: rows})
	}
	return report, (&planonly.Server{Conn: conn, Files: server}).Apply(ctx, to)
}
