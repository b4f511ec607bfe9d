package server

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/cli/terminal"
	"foreshadow/agent/config"
	"foreshadow/agent/database"
	"foreshadow/agent/predict"
	"foreshadow/agent/predict/prometheus"
	"foreshadow/cluster/textfile"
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

type importDDLCommand struct {
	inboxFlags     `embed:""`
	csvfile.Format `embed:""`

	CSV      string `name:"csv" help:"File with the columns timestamp, table and kind, and optionally project, migration and object." required:"" placeholder:"FILE"`
	Database string `help:"Database to import into, if the agent captures several." placeholder:"NAME"`
	Project  string `help:"The project whose rows are imported, when the file holds several." placeholder:"NAME"`
}

// Run reads the whole file first, so that a bad row cannot cause a partial import.
func (c importDDLCommand) Run(t terminal.Streams) error {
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
	fmt.Fprintf(t.Out, "%d changes of tables from %s to %s\n", len(h.Events), first.Format(time.DateOnly), last.Format(time.DateOnly))
	if h.Skipped > 0 {
		fmt.Fprintf(t.Out, "%d rows are about other objects and were skipped\n", h.Skipped)
	}
	if h.Bulk > 0 {
		fmt.Fprintf(t.Out, "%d large migrations count only for the tables that they created\n", h.Bulk)
	}
	fmt.Fprintln(t.Out, "the agent imports them into foreshadow.schema_changes within seconds, or when it starts")
	return nil
}

type importPrometheusCommand struct {
	inboxFlags   `embed:""`
	URL          string `name:"url" help:"Address of Prometheus, such as http://prometheus:9090." required:"" placeholder:"URL"`
	Database     string `help:"Database name in postgres_exporter's datname label." required:"" placeholder:"NAME"`
	Days         int    `help:"Number of days to import." default:"365"`
	Postgres     string `help:"Additional label matchers for postgres_exporter, such as instance=\"db1:9187\"." placeholder:"MATCHERS"`
	Node         string `help:"Label matchers for node_exporter on the primary's host, such as instance=\"db1:9100\"." placeholder:"MATCHERS"`
	Mountpoint   string `help:"Mount point of the primary's data disk." default:"/" placeholder:"DIR"`
	TokenFile    string `help:"File that holds a bearer token." placeholder:"FILE"`
	User         string `help:"Login, with --password-file." placeholder:"NAME"`
	PasswordFile string `help:"File that holds the login's password." placeholder:"FILE"`
}

// Run reads all data before handing any of it to the agent.
func (c importPrometheusCommand) Run(ctx context.Context, t terminal.Streams) error {
	inbox, err := c.inbox(c.Database)
	if sqlerr.Code(err) == sqlerr.UndefinedObject { // the exporter may use another name for the database
		inbox, err = c.inbox("")
	}
	if err != nil {
		return err
	}
	header, err := c.header()
	if err != nil {
		return err
	}

	now := time.Now().UTC()
	o := prometheus.Options{URL: c.URL, Header: header, From: now.AddDate(0, 0, -c.Days), To: now,
		Database: c.Database, Postgres: c.Postgres, Node: c.Node, Mountpoint: c.Mountpoint}
	o.Progress = func(p prometheus.Progress) {
		fmt.Fprintf(t.Err, "%-20s %3.0f %%  %d values\n", p.Series, 100*p.Done.Seconds()/p.Total.Seconds(), p.Values)
	}
	values, missing := 0, []string(nil)
	err = predict.QueueSamples(inbox, now, func(use func([]forecast.Sample) error) (err error) {
		missing, err = prometheus.Read(ctx, o, func(samples []forecast.Sample) error {
			values += len(samples)
			return use(samples)
		})
		return err
	})
	if err != nil {
		return err
	}
	fmt.Fprintf(t.Out, "%d values since %s; the agent imports them within seconds, or when it starts\n", values, o.From.Format(time.DateOnly))
	if len(missing) > 0 {
		fmt.Fprintf(t.Out, "Prometheus has no history of %s\n", strings.Join(missing, ", "))
	}
	return nil
}

// header returns the Authorization header, if any.
func (c importPrometheusCommand) header() (http.Header, error) {
	file := cmp.Or(c.TokenFile, c.PasswordFile)
	if c.TokenFile != "" && c.User != "" || (c.User == "") != (c.PasswordFile == "") {
		return nil, sqlerr.New(sqlerr.InvalidParameterValue, "give either --token-file, or --user with --password-file")
	} else if file == "" {
		return nil, nil
	}
	text, err := textfile.Read(file)
	if err != nil {
		return nil, fmt.Errorf("read the Prometheus credentials: %w", err)
	}
	credentials := "Bearer " + trimLine(string(text))
	if c.User != "" {
		credentials = "Basic " + base64.StdEncoding.EncodeToString([]byte(c.User+":"+trimLine(string(text))))
	}
	return http.Header{"Authorization": {credentials}}, nil
}
