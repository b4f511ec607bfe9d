package agent

import (
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"strings"
	"testing"
)

// The floors: a package imports only from floors below its own. Test-only packages may import anything and are imported
// by tests alone.
const (
	words = iota
	tools
	work
	edges
	process
	testOnly
)

// house is the map of the tree: every package has a row. A trailing /... stands for the folders below that need no row
// of their own.
var house = map[string]struct {
	floor int
	job   string
}{
	"agent/postgres/ledger":                   {words, "the tables in which migration tools record their migrations"},
	"agent/shadow/change":                     {words, "words of change capture"},
	"agent/postgres/conninfo":                 {words, "connection strings as libpq reads them"},
	"agent/shadow/duckdb":                     {words, "a DuckDB file: statements, rows in and out"},
	"agent/postgres/machine":                  {words, "the memory, disk space and boot ID of the host"},
	"agent/shadow/measurements":               {words, "samples, forecast runs, schema events in a DuckDB file"},
	"sql/parameter":                           {words, "parameters of statements: WITH (...)"},
	"agent/postgres":                          {words, "one local PostgreSQL server process"},
	"agent/postgres/catalog":                  {words, "definitions of tables from the system catalogs"},
	"agent/postgres/restore":                  {words, "a schema dump entry by entry"},
	"agent/postgres/yield":                    {words, "ends what the application waits for"},
	"deploy":                                  {words, "what a site installs"},
	"deploy/sql":                              {words, "what a site runs on its primary"},
	"deploy/evidence":                         {words, "a verifier of exports that stands alone"},
	"agent/governance/evidence":               {words, "the form of exports that an outsider can verify"},
	"agent/governance/snapshots":              {work, "states of the database that are held and exported"},
	"sql/ast":                                 {words, "statements"},
	"sql/history":                             {words, "positions, points in time, relations as they were"},
	"sql/catalog":                             {words, "the definition of schema foreshadow"},
	"sql/quote":                               {words, "identifiers and literals in SQL text"},
	"sql/units":                               {words, "sizes and durations as text"},
	"sql/lexer":                               {words, "text to tokens"},
	"sql/pgquery":                             {words, "PostgreSQL's parser behind limits of depth and size"},
	"sql/numeric":                             {words, "the arithmetic of numeric"},
	"sql/sqlerr":                              {words, "errors as users see them"},
	"sql/types":                               {words, "PostgreSQL's types and how each is carried"},
	"sql/result":                              {words, "rows in batches"},
	"sql/session":                             {words, "what a connection and the engine say to each other"},
	"cluster/signature":                       {words, "public keys of approvers and what they sign"},
	"cluster/state":                           {words, "the pure state machine of governance"},
	"cluster/durable":                         {words, "atomic file replacement and directories of JSON records"},
	"cluster/pace":                            {words, "sleeps, periodic loops and retry loops"},
	"cluster/person":                          {words, "spellings of one person's name"},
	"forecast":                                {words, "words of forecasting"},
	"forecast/series":                         {words, "names of the measured series"},
	"agent/shadow/capture":                    {tools, "replication connection, slot, initial copy, pgoutput"},
	"agent/shadow":                            {tools, "change log, tables and their history"},
	"agent/shadow/archive":                    {words, "the shadow in Parquet files: segments and checkpoints"},
	"agent/shadow/offsite":                    {words, "the archive's copy in an object storage"},
	"agent/shadow/statistics":                 {words, "what the forecasts ask of the tables"},
	"agent/shadow/table":                      {words, "one captured table: its rows, their history, its columns over time"},
	"agent/mirror":                            {tools, "a private PostgreSQL with the schema and no rows"},
	"agent/shadow/objectstore":                {tools, "files in a bucket"},
	"agent/shadow/objectstore/storetest":      {testOnly, "an object storage in memory"},
	"agent/shadow/iceberg":                    {tools, "the change log as an Apache Iceberg table"},
	"agent/orchestrator/successor":            {tools, "a standby of the primary that is ready to take over"},
	"agent/predict/sampler":                   {tools, "statistics of the primary and its host"},
	"agent/governance/audit":                  {tools, "the audit trail on its way to others, and what was refused"},
	"agent/governance/notice":                 {tools, "notices on their way to people"},
	"agent/governance/notice/post":            {words, "JSON to URLs of the operator's"},
	"agent/predict/prometheus":                {work, "history from a Prometheus"},
	"sql/parse":                               {tools, "text to statements"},
	"sql/rewrite":                             {tools, "PostgreSQL's dialect to DuckDB's"},
	"pgwire/auth":                             {tools, "SCRAM"},
	"pgwire/charset":                          {words, "text in the encodings of clients"},
	"pgwire/encode":                           {tools, "values to wire formats"},
	"cluster/raftnode":                        {tools, "Raft over mutual TLS"},
	"cluster/archive":                         {tools, "old decisions, in files beside the replicated state"},
	"agent/orchestrator/local":                {tools, "an instance as a local server"},
	"agent/orchestrator/planonly":             {tools, "the planner's view of a later time, without rows"},
	"agent/orchestrator/seed":                 {tools, "an instance's rows"},
	"pgwire":                                  {work, "the wire protocol"},
	"sql/engine":                              {work, "sessions and statements"},
	"agent/shadow/ingest":                     {work, "the loop from source to shadow"},
	"agent/shadow/verify":                     {work, "proof that the shadow equals the primary"},
	"agent/predict/rates":                     {work, "what the host does in a second"},
	"agent/predict":                           {work, "series to forecasts"},
	"agent/orchestrator/rehearse":             {work, "load, releases and drills on instances"},
	"agent/orchestrator/backtest":             {tools, "a prediction of today compared with today"},
	"agent/orchestrator":                      {work, "predicted state to instance"},
	"agent/orchestrator/successor/switchover": {work, "a successor made the primary, or everything left as it was"},
	"cluster":                                 {work, "requests, approvals and their execution"},
	"agent/config":                            {edges, "settings"},
	"agent/console":                           {edges, "what the agent knows, in a browser"},
	"agent/admin":                             {edges, "metrics and health over HTTP"},
	"agent":                                   {process, "wires everything"},
	"agent/database":                          {process, "connects the systems"},
	"agent/frontend":                          {process, "connects the systems"},
	"agent/governance":                        {process, "connects the systems"},
	"agent/governance/login":                  {process, "connects the systems"},
	"agent/admin/metrics":                     {process, "connects the systems"},
	"agent/orchestrator/inputs":               {process, "connects the systems"},
	"agent/orchestrator/succession":           {process, "connects the systems"},
	"agent/orchestrator/masking/rules":        {process, "connects the systems"},
	"agent/orchestrator/rehearse/migrations":  {tools, "directories of migration tools"},
	"agent/cli":                               {process, "the commands"},
	"agent/cmd/foreshadow":                    {process, "main"},
	"agent/postgres/pgtest":                   {testOnly, "PostgreSQL servers for tests"},
	"agent/orchestrator/kubernetes/kubetest":  {testOnly, "a Kubernetes control plane for tests"},
	"deploy/helm":                             {testOnly, "tests of the Helm chart"},
	"agent/e2e":                               {testOnly, "the real binary and real clients"},
	"pgwire/wiretest":                         {testOnly, "a protocol client for tests"},
	"cluster/signature/signtest":              {testOnly, "keys in memory"},
	"forecast/forecasttest":                   {testOnly, "real data for accuracy"},
	"agent/orchestrator/statement":            {words, "texts of pg_stat_statements made runnable"},
	"agent/orchestrator/workload":             {tools, "statements run at given rates against an instance"},
	"agent/orchestrator/masking":              {tools, "personal data on their way into an instance"},
	"agent/governance/policy/condition":       {tools, "when the conditions of policies come true"},
	"agent/governance/policy":                 {work, "policies: what runs by itself within what was approved"},
	"agent/governance/policy/cron":            {words, "schedules as crontab has them"},

	"agent/orchestrator/kubernetes/api": {words, "an API server of Kubernetes"},
	"agent/orchestrator/inside":         {words, "what every instance needs in its server"},
	"agent/orchestrator/kubernetes":     {tools, "an instance in a cluster of Kubernetes"},
}

// owners names the packages that may import each module that will one day be replaced.
var owners = map[string][]string{
	"github.com/duckdb/":                {"agent/shadow/duckdb"},
	"github.com/minio/minio-go/":        {"agent/shadow/objectstore"},
	"github.com/twmb/avro":              {"agent/shadow/iceberg"},
	"github.com/jackc/pglogrepl":        {"agent/shadow/capture"},
	"github.com/pganalyze/pg_query_go/": {"sql/pgquery", "sql/parse", "sql/rewrite", "forecast/risk", "agent/orchestrator/statement"},
	"github.com/jackc/pgx/v5/pgproto3":  {"pgwire", "agent/shadow/capture", "agent/mirror", "agent/orchestrator/inside"}, // the clients of pgconn read its messages
	"github.com/hashicorp/raft":         {"cluster/raftnode"},
	"github.com/sajari/regression":      {"forecast"},
	"github.com/xdg-go/scram":           {"pgwire"},
	"github.com/alecthomas/kong":        {"agent/config", "agent/cli"},
	"golang.org/x/crypto/":              {"cluster/signature"},
	"golang.org/x/mod/sumdb":            {"agent/governance/evidence"},
}

type listed struct {
	ImportPath string
	Imports    []string
	Standard   bool
	Doc        string
}

// TestHouse holds the tree to its map: every package has a row, a comment and imports from below only.
func TestHouse(t *testing.T) {
	t.Parallel()
	for _, p := range list(t) {
		name := strings.TrimPrefix(p.ImportPath, "foreshadow/")
		row, ok := house[name]
		if !ok && strings.HasPrefix(name, "forecast/") {
			row.floor, ok = tools, true // each model is a tool
		}
		if !ok && strings.HasPrefix(name, "scripts/") {
			continue
		}
		if !ok {
			t.Errorf("package %s has no row in the house table", name)
			continue
		}
		if p.Doc == "" && row.floor != testOnly {
			t.Errorf("package %s has no package comment", name)
		}
		for _, imported := range p.Imports {
			checkImport(t, name, row.floor, imported)
		}
	}
}

func checkImport(t *testing.T, name string, floor int, imported string) {
	t.Helper()
	for module, allowed := range owners {
		if strings.HasPrefix(imported, module) && !owned(name, allowed) {
			t.Errorf("%s imports %s, which belongs to %v", name, imported, allowed)
		}
	}
	short, ours := strings.CutPrefix(imported, "foreshadow/")
	if !ours || floor == testOnly || floor == process {
		return
	}
	below, ok := house[short]
	if !ok && strings.HasPrefix(short, "forecast/") {
		below.floor, ok = tools, true
	}
	sameFamily := strings.HasPrefix(name, "forecast/") && strings.HasPrefix(short, "forecast/")
	if ok && !sameFamily && floor != words && below.floor >= floor || ok && floor == words && below.floor != words {
		t.Errorf("%s (floor %d) imports %s (floor %d)", name, floor, short, below.floor)
	}
	if strings.HasPrefix(short, "agent/") && !strings.HasPrefix(name, "agent") {
		t.Errorf("%s imports %s: nothing outside agent may", name, short)
	}
}

func owned(name string, allowed []string) bool {
	for _, a := range allowed {
		if name == a || strings.HasPrefix(name, a+"/") {
			return true
		}
	}
	return false
}

func list(t *testing.T) []listed {
	t.Helper()
	cmd := exec.Command("go", "list", "-json=ImportPath,Imports,Standard,Doc", "foreshadow/...")
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	var all []listed
	for dec := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p listed
		switch err := dec.Decode(&p); {
		case errors.Is(err, io.EOF):
			return all
		case err != nil:
			t.Fatal(err)
		}
		all = append(all, p)
	}
}
