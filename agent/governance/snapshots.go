package governance

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/database"
	"foreshadow/agent/governance/snapshots"
	"foreshadow/agent/mirror"
	"foreshadow/cluster"
	"foreshadow/cluster/pace"
	"foreshadow/cluster/state"
	"foreshadow/sql/ast"
	"foreshadow/sql/catalog"
	"foreshadow/sql/engine"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// SnapshotSource returns the function through which snapshots read a database.
func SnapshotSource(databases *database.Set, m *mirror.Mirror) func(name string) (snapshots.Source, error) {
	return func(name string) (snapshots.Source, error) {
		d, err := databases.Lookup(name)
		if err != nil {
			return snapshots.Source{}, err
		}
		return snapshots.Source{Shadow: d.Shadow, Reached: d.Ingest.Reached, Complete: d.Ingest.WaitForAllTables,
			LeftOut: func() string { return d.Ingest.Status().LeftOut }, Excluded: d.Excluded(),
			Schema: func(context.Context) (string, error) {
				s, err := m.SchemaDump(name)
				if err != nil {
					return "", err
				}
				pre, err := os.ReadFile(s.PreData)
				post, failed := os.ReadFile(s.PostData)
				return string(pre) + string(post), errors.Join(err, failed)
			},
			Types: func(ctx context.Context, columns []history.Column) ([]string, error) {
				return typeNames(ctx, m, name, columns)
			}}, nil
	}
}

// typeNames asks the mirror for the PostgreSQL type names of columns.
func typeNames(ctx context.Context, m *mirror.Mirror, database string, columns []history.Column) ([]string, error) {
	if len(columns) == 0 {
		return nil, nil
	}
	s, err := m.Session(ctx, catalog.Approver, map[string]string{"database": database}) // needs no privileges
	if err != nil {
		return nil, err
	}
	defer func() { _ = s.Close() }()
	values := make([]string, len(columns))
	for i, c := range columns {
		values[i] = fmt.Sprintf("(%d, %d, %d)", i, c.TypeOID, c.TypMod)
	}
	rows, err := s.Query(ctx, "SELECT pg_catalog.format_type(t, m) FROM (VALUES "+strings.Join(values, ", ")+
		") c(i, t, m) ORDER BY i")
	names := make([]string, len(rows))
	for i, r := range rows {
		names[i] = columns[i].TypeName
		if r[0] != nil && *r[0] != "???" { // "???" means that the type was dropped
			names[i] = *r[0]
		}
	}
	return names, err
}

// releaseInterval is how often the agent checks for pinned history that no snapshot needs.
const releaseInterval = 10 * time.Minute

// ReleaseSnapshots unpins history held for snapshots that governance does not know, because governance was
// reinitialized or the request was resolved as failed.
func (d Reconciler) ReleaseSnapshots(ctx context.Context) error {
	held := func() (ids []uint64, err error) {
		known, err := d.o.Cluster.Bootstrapped(ctx)
		if err == nil && !known {
			err = sqlerr.New(sqlerr.CannotConnectNow, "the cluster has not been set up yet")
		}
		if _, frozen := d.o.Cluster.Local.Frozen(); frozen && err == nil { // let operators inspect the state after a recovery
			err = sqlerr.New(sqlerr.ObjectNotInState, "governance is frozen")
		}
		for _, r := range d.o.Cluster.Local.Recent() { // includes all held snapshots; the agent's ID may have changed
			if r.Kind == state.CreateSnapshot && (!r.Phase.Final() || r.Phase == state.Executed) {
				ids = append(ids, r.ID)
			}
		}
		return ids, err
	}

	for {
		pause := releaseInterval
		for _, db := range d.o.Databases.List() {
			n, err := snapshots.Release(ctx, db.Shadow, held)
			if n > 0 {
				d.o.Log.Warn("released history held for snapshots that governance does not know", "database", db.Name,
					"snapshots", n)
			}
			if err != nil {
				pause = reconcileInterval
			}
		}
		if !pace.Sleep(ctx, pause) {
			return nil
		}
	}
}

func (p Planner) planSnapshot(ctx context.Context, q *state.Propose, in engine.Intent, name string) (any, error) {
	if in.AsOf == (history.AsOf{}) && !p.dryRun { // a zero AsOf would mean the ever-moving present
		return nil, sqlerr.New(sqlerr.SnapshotTooOld, "no history at position 0/0").WithHint("Use a later position.")
	}
	p.setTarget(q, state.CreateSnapshot, name)
	return p.o.Snapshots.Plan(ctx, in.Source, in.AsOf, in.Tables)
}

func (p Planner) planDrop(q *state.Propose, name string) (any, error) {
	p.setTarget(q, state.DropSnapshot, name)
	r, err := snapshotNamed(p.o.Cluster, name)
	q.Target.Source = r.Target.Source
	return snapshots.DropPlan{Drop: name, Database: r.Target.Source, Request: r.ID}, err
}

// snapshotNamed returns the request that created a snapshot on this agent.
func snapshotNamed(node *cluster.Node, name string) (state.Request, error) {
	for _, r := range node.Local.Snapshots() {
		if r.Target.Name == name && r.Target.Agent == node.Local.ID() {
			return r, nil
		}
	}
	return state.Request{}, sqlerr.New(sqlerr.UndefinedObject, "snapshot \"%s\" does not exist", name).
		WithHint("SELECT * FROM foreshadow.snapshots lists the snapshots. To use another agent's snapshot, connect to that agent.")
}

// Snapshotter verifies and exports snapshots for the SQL engine.
type Snapshotter struct {
	*snapshots.Keeper
	node *cluster.Node
}

func NewSnapshotter(k *snapshots.Keeper, node *cluster.Node) Snapshotter { return Snapshotter{k, node} }

// Prove runs VERIFY SNAPSHOT or EXPORT. Only account members may export. Other logins may verify a snapshot if they can
// read all of its tables.
func (n Snapshotter) Prove(
	ctx context.Context, login engine.Login, source string, readable []uint32, st ast.Statement,
	each func(engine.Proof) error,
) error {
	var key string
	report := func(l snapshots.Line) error {
		p := engine.Proof{Relation: l.Relation, State: l.State, Rows: l.Rows, Detail: l.Detail}
		if l.State == snapshots.Signed {
			p.Notice = sqlerr.Notice("the export was signed with the key %s", key).
				WithHint("Send the key to the verifier separately from the export.")
		}
		return each(p)
	}

	if login.Account != "" { // both accounts approved the snapshot's tables
		readable = nil
	}
	if v, ok := st.(ast.VerifySnapshot); ok {
		r, err := n.readable(source, v.Name, readable)
		if err != nil {
			return err
		}
		return n.Verify(ctx, r, report)
	}
	if login.Account == "" {
		return sqlerr.New(sqlerr.InsufficientPrivilege, "permission denied to export evidence").
			WithDetail("Only members of the two accounts may export evidence.")
	}

	key, err := n.PublicKey()
	if err != nil {
		return err
	}
	switch st := st.(type) {
	case ast.ExportSnapshot:
		r, err := n.readable(source, st.Name, readable)
		if err != nil {
			return err
		}
		return n.Snapshot(ctx, auditLog{n.node, n.node.Local}, login.Name, r, st.Directory, report)
	case ast.ExportAudit:
		return n.ExportAuditLog(ctx, auditLog{n.node, n.node.Local}, login.Name, st.Directory, report)
	}
	return sqlerr.New(sqlerr.FeatureNotSupported, "%T proves nothing", st)
}

// readable finds a snapshot of the database and checks that all of its tables are readable. A nil list allows all
// tables.
func (n Snapshotter) readable(source, name string, readable []uint32) (state.Request, error) {
	r, err := snapshotNamed(n.node, name)
	if err != nil {
		return r, err
	}
	if r.Target.Source != source {
		return r, sqlerr.New(sqlerr.ObjectNotInState, "snapshot \"%s\" belongs to database \"%s\"", name, r.Target.Source).
			WithHint("Connect to that database.")
	}
	plan, _, err := snapshots.PlanOf(r)
	if err != nil || readable == nil {
		return r, err
	}
	for _, t := range plan.Tables {
		if !slices.Contains(readable, t.OID) {
			return r, sqlerr.New(sqlerr.InsufficientPrivilege, "permission denied for table %s", t.Name)
		}
	}
	return r, nil
}

// auditLog implements snapshots.AuditLog.
type auditLog struct {
	*cluster.Node
	cluster.Views
}
