package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"foreshadow/agent/config"
	"foreshadow/agent/database"
	"foreshadow/agent/predict"
	"foreshadow/forecast"
	"foreshadow/forecast/csvfile"
	"foreshadow/sql/sqlerr"
)

type importCommand struct {
	DDL        importDDLCommand        `cmd:"" name:"ddl" help:"Import the history of schema changes, such as that of a migrations directory."`
	Prometheus importPrometheusCommand `cmd:"" help:"Import postgres_exporter and node_exporter history from Prometheus."`
}

// inboxFlags identify the agent that receives an import.
type inboxFlags struct {
	Config  string `help:"Settings file (YAML) of the agent." placeholder:"FILE"`
	DataDir string `help:"Data directory of the agent." default:"/var/lib/foreshadow" placeholder:"DIR"`
}

// inbox returns a database's import directory, defaulting to that of the first database. The agent creates the
// directory, so that it has permission to empty it.
func (f inboxFlags) inbox(name string) (string, error) {
	s := &config.Settings{Server: config.Server{DataDir: agentDir(f.DataDir)}}
	dir := database.Inbox(s, name)
	if _, err := os.Stat(dir); err != nil {
		dir = database.Inbox(s, "")
		if first := database.FirstDatabase(s.Server.DataDir); first != "" && name != "" && name != first {
			return "", sqlerr.New(sqlerr.UndefinedObject, "the agent does not follow a database %q", name).
				WithHint("Name another one with --database; the first is %q.", first)
		}
	}
	info, err := os.Stat(dir)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !info.IsDir() {
		return "", sqlerr.New(sqlerr.ObjectNotInState, "no agent has used the data directory %s yet", f.DataDir).
			WithHint("Start the agent once, then specify its data directory with --data-dir or its settings with --config.")
	}
	return dir, err
}

// agentDir returns the agent's data directory. For foreshadow dev, that is a subdirectory of dir.
func agentDir(dir string) string {
	if below := filepath.Join(dir, devAgent); database.DataDirUsed(below) && !database.DataDirUsed(dir) {
		return below
	}
	return dir
}

type importDDLCommand struct {
	inboxFlags     `embed:""`
	csvfile.Format `embed:""`

	CSV      string `name:"csv" help:"File with the columns timestamp, table and kind, and optionally project, migration and object." required:"" placeholder:"FILE"`
	Database string `help:"Database to import into, if the agent follows several." placeholder:"NAME"`
	Project  string `help:"The project whose rows are imported, when the file holds several." placeholder:"NAME"`
}

// Run reads the whole file first, so that a bad row cannot cause a partial import.
func (c importDDLCommand) Run(t terminal) error {
	inbox, err := c.inbox(c.Database)
	if err != nil {
		return err
	}
	f, err := os.Open(c.CSV)
	if err != nil {
		return fmt.Errorf("open history: %w", err)
	}
	defer f.Close()
	h, err := predict.ReadHistory(f, c.Format, c.Project, time.Now())
	if err != nil {
		return err
	}
	if err := predict.QueueHistory(inbox, h.Events, time.Now()); err != nil {
		return err
	}
	byTime := func(a, b forecast.SchemaEvent) int { return a.At.Compare(b.At) }
	first, last := slices.MinFunc(h.Events, byTime).At, slices.MaxFunc(h.Events, byTime).At
	fmt.Fprintf(t.out, "%d changes of tables from %s to %s\n", len(h.Events), first.Format(time.DateOnly), last.Format(time.DateOnly))
	if h.Skipped > 0 {
		fmt.Fprintf(t.out, "%d rows are about other objects and were skipped\n", h.Skipped)
	}
	if h.Bulk > 0 {
		fmt.Fprintf(t.out, "%d large migrations count only for the tables that they created\n", h.Bulk)
	}
	fmt.Fprintln(t.out, "the agent imports them into foreshadow.schema_changes within seconds, or when it starts")
	return nil
}
