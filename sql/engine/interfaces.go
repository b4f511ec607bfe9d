package engine

import (
	"context"
	"time"

	"foreshadow/cluster/state"
	"foreshadow/forecast/risk"
	"foreshadow/sql/ast"
	"foreshadow/sql/catalog"
	"foreshadow/sql/history"
	"foreshadow/sql/result"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// Login is a user of the agent: Role is the role of the primary under which the mirror decides privileges, Account the
// governing account that he is a member of, or "". Governance knows him by Name; User is what he signed in with.
type Login struct {
	Name, Role, Account, User string

	session *querySession // nil before there is one
}

// Logins knows who may connect. Both methods answer for any name; an unknown one has no verifier.
type Logins interface {
	Verifier(ctx context.Context, user string) (string, error)
	Login(ctx context.Context, user string) (Login, error)
	// SetVerifier changes a login's own password; verifier is PostgreSQL's text form SCRAM-SHA-256$...
	SetVerifier(ctx context.Context, login Login, verifier string) error
}

// Mirror opens sessions on the private PostgreSQL of one source.
type Mirror interface {
	Session(ctx context.Context, role string, startup map[string]string) (MirrorSession, error)
	// MaySignal says whether the primary lets a role interrupt the sessions of another one, whose privileges it inherits or
	// not.
	MaySignal(role, other string, inherits bool) bool
	// Scratch copies a database, without rows, for a script that runs with these settings.
	Scratch(ctx context.Context, database string, settings map[string]string) (Scratch, error)
}

// Scratch is a copy of a database that lies beside the mirror, for one script.
type Scratch interface {
	risk.Scratch
	Close()
}

// MirrorSession is one backend. What it runs belongs to the client's implicit or explicit transaction; Sync ends the
// implicit one. Errors are *sqlerr.Error with positions in the text that was prepared.
type MirrorSession interface {
	Prepare(ctx context.Context, sql string, paramOIDs []uint32) (name string, params []uint32,
		fields []result.Field, err error)
	// Execute runs a prepared statement; the rows are Encoded in the formats asked for; a COPY TO STDOUT says so by a
	// method Copy() bool.
	Execute(ctx context.Context, name string, params [][]byte, paramFormats, resultFormats []int16) (result.Rows, error)
	// Later names a statement for Check, which prepares it when it first runs it.
	Later(sql string, paramOIDs []uint32) (name string)
	// Check is Execute of what Later named, after the check, under the session's role, that the statement check may be
	// run; nothing of that is run.
	Check(ctx context.Context, check, name string, params [][]byte, paramFormats []int16) (result.Rows, error)
	// Open binds a prepared statement to a portal that has the client's own name, and Fetch gives at most so many of
	// its rows, or of a cursor's, 0 being all; Drop ends it.
	Open(ctx context.Context, portal, name string, params [][]byte, paramFormats, resultFormats []int16) error
	Fetch(ctx context.Context, portal string, limit int64) (result.Rows, error)
	Drop(portal string)
	// TemporarySize measures the files of temporary tables: those of a schema pg_temp_N, and all. It may be called
	// beside any other method.
	TemporarySize(schema string) (own, all int64, err error)
	// Deallocate forgets a prepared statement, also in a failed transaction.
	Deallocate(name string)
	// Query asks a question of the engine's own and reads the whole answer as text.
	Query(ctx context.Context, sql string, args ...string) ([][]*string, error)
	Sync(ctx context.Context) error
	// PID is the process that pg_backend_pid() tells; 0 while there is none. It may be called beside any other method.
	PID() uint32
	// Schema numbers the copies of the primary's schema: it is that of the session's. Outside a transaction the session
	// takes the newest first.
	Schema(ctx context.Context) int
	// Newer waits until the mirror has the schema that the primary has now, as far as it answers, and says whether that
	// is newer than a copy.
	Newer(ctx context.Context, schema int) bool
	// Current waits in the same way and numbers that copy; 0 if the mirror is not known to have the primary's schema in
	// time.
	Current(ctx context.Context) int
	// Fail puts the open transaction, implicit or explicit, into the failed state, as an error of PostgreSQL's would.
	Fail(ctx context.Context) error
	TxStatus() byte
	Status() map[string]string
	Notices() []*sqlerr.Error
	// Notifications are taken away by the call.
	Notifications() []session.Notification
	Close() error
}

// Shadow is the temporal shadow of one source.
type Shadow interface {
	// Reading keeps what Source and Diff are asked for under its context from expiring until done is called, when the
	// query has begun.
	Reading(ctx context.Context) (within context.Context, done func())
	// Renew brings a table up to now if the log does not tell all of its changes, where that is quick; there is a
	// notice for each whose rows stay behind.
	Renew(ctx context.Context, oid uint32) []*sqlerr.Error
	// Whole waits until the shadow has the partitions and child tables that these tables had on the primary when the
	// last visible transaction committed. waited says that it had not at first, so that sources have to be asked for
	// again.
	Whole(ctx context.Context, tables []uint32) (waited bool, err error)
	// Received is up to where the primary's log is stored.
	Received() history.LSN
	// Even waits until these tables show the same point in time, as one that has just been copied does not. from is what was
	// Received before their sources were asked for; again says that they have to be asked for again.
	Even(ctx context.Context, tables []uint32, from history.LSN) (again bool, err error)
	// Arrived waits until a table that is new on the primary has its rows, and says whether it has.
	Arrived(ctx context.Context, oid uint32) bool
	// CatchUp waits, for a limited time, until the tables have the columns that they have on the primary.
	CatchUp(ctx context.Context) error
	// Source gives a SELECT that yields the relation with all its columns under their own names.
	Source(ctx context.Context, ref history.Ref) (string, error)
	Query(ctx context.Context, q history.Query) (result.Rows, error)
	// Together runs queries that all see the same state. Each one's rows must be closed before the next is asked.
	Together(ctx context.Context, do func(query func(history.Query) (result.Rows, error)) error) error
	// Moment gives a time the position of the last commit at or before it, so that all tables of a statement show the
	// same one. An LSN that a user gave becomes the agent's position for it, or is refused as ambiguous.
	Moment(ctx context.Context, at history.AsOf) (history.AsOf, error)
	// At tells which captured table a name stood for at a point in time; nil when none did.
	At(ctx context.Context, n history.Named, at history.AsOf) (*history.Shape, error)
	// AsText names the columns of a table that are or were kept as PostgreSQL's text, because DuckDB's type cannot hold
	// one of their values.
	AsText(oid uint32) []string
	// Diff gives a SELECT of what differs in a table between two points in time, with the columns of foreshadow.diff.
	Diff(ctx context.Context, oid uint32, before, after history.AsOf) (string, error)
}

// Predictor computes the functions of schema foreshadow that are about forecasts.
type Predictor interface {
	// Function gives the rows of one, with the columns of its definition.
	Function(ctx context.Context, name string, args catalog.Args) ([][]any, error)
	// Assess holds the steps of a script against a catalog and the forecasts for so far ahead; zero is now.
	Assess(
		ctx context.Context, steps []risk.Step, catalog *risk.Catalog, horizon time.Duration,
	) ([]risk.Assessment, error)
}

// Comparer compares the shadow with the primary.
type Comparer interface {
	// Verify compares some tables, and the partitions of those that have any; nil means all. each is called as every
	// table ends.
	Verify(ctx context.Context, tables []uint32, each func(history.Comparison) error) error
}

// View gives the rows of a relation of schema foreshadow that does not live in the shadow, with the columns of its
// definition.
type View func(ctx context.Context, login Login) ([][]any, error)

// Intent is a governed statement with its clauses evaluated.
type Intent struct {
	Statement ast.Statement
	Source    string
	By        string        // the login
	Horizon   time.Duration // AT HORIZON of CreateInstance and TestRelease, WITHIN of a policy's condition, FOR of RunLoad
	AsOf      history.AsOf  // CreateInstance AS OF
	Tables    []uint32      // of CreateSnapshot; nil means all
	Action    *Intent       // what a policy runs; nil for NOTIFY, and where ALTER leaves what makes no request
}

// Planner computes what a governed statement would do, as the proposal for it. Bad parameters are errors for the user.
type Planner interface {
	Plan(ctx context.Context, in Intent) (state.Propose, error)
}

// Governance is the replicated state of requests. by is the login that decides. Approve is given the hash that the
// approver was shown.
type Governance interface {
	ID() string // of this agent
	Propose(ctx context.Context, p state.Propose) (state.Request, error)
	// Show reads linearizably; an unknown id is an error for the user.
	Show(ctx context.Context, id uint64) (state.Request, error)
	// Missing names the accounts that have still to approve a request.
	Missing(id uint64) string
	Approve(ctx context.Context, by string, id uint64, hash string) (state.Request, error)
	// ApproveSigned is Approve with a signature of the line that ToSign gives.
	ApproveSigned(ctx context.Context, by string, id uint64, hash, signature string) (state.Request, error)
	// ToSign gives the line that a login signs to approve a request, and the type of its key; "" when it cannot.
	ToSign(id uint64, login string) (line, keyType string)
	Reject(ctx context.Context, by string, id uint64, reason string) (state.Request, error)
	Revoke(ctx context.Context, by string, id uint64) (state.Request, error)
	Withdraw(ctx context.Context, by string, id uint64) (state.Request, error)
	Freeze(ctx context.Context, by, reason string) error
	// Deactivate stops predictive instances at once; either account may.
	Deactivate(ctx context.Context, by, source string) error
	// Policy is this agent's policy of that name.
	Policy(name string) (p state.Policy, known bool)
	// PausePolicy stops a policy of this agent at once; either account may.
	PausePolicy(ctx context.Context, by, name, reason string) error
	VerifyAudit(ctx context.Context) (state.AuditReport, error)
	// Watch gives the requests that change from now on, until ctx ends; then the channel is closed.
	Watch(ctx context.Context) <-chan state.Event
}

// Instances are the predictive instances: they are reached through the agent by their names as database.
type Instances interface {
	Exists(ctx context.Context, name string) (bool, error)
	// Connect gives a connection past its startup; an instance that is not ready is an error for the user.
	Connect(ctx context.Context, login Login, name string, s session.Startup) (*session.Proxy, error)
}

// Rehearser tries out on predictive instances what the primary will meet.
type Rehearser interface {
	// Rehearse carries out RUN LOAD, for so long, RUN DRILL or TEST RELEASE. It gives the rows of the new report, with
	// the columns of foreshadow.rehearsal_statements for a load, of foreshadow.rehearsal_steps for the others, and the
	// verdict in words.
	Rehearse(
		ctx context.Context, login Login, st ast.Statement, d time.Duration,
	) (rows [][]any, verdict string, err error)
}
