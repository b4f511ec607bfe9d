package capture

import (
	"context"
	_ "embed"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	deployed "foreshadow/deploy/sql"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/sql/quote"
)

// Role is the agent's role on a primary that Preparation prepares.
const Role = "foreshadow"

// Preparation holds an administrator's choices for preparing a primary.
type Preparation struct {
	Verifier string // SCRAM-SHA-256 verifier; the password is never sent
	Reset    bool   // also replace the password of an existing role
	Owners   bool   // grant the table owners' roles, so that the agent can publish new tables
}

// Step is SQL that runs in a separate transaction.
type Step struct {
	SQL   string
	Shown string // for display: the verifier is hidden and long scripts are named
}

// Plan lists the steps that prepare the primary, without running them. c must be a superuser's session or, on a managed
// service, that of a role with CREATEROLE.
func (p Preparation) Plan(ctx context.Context, c *pgx.Conn) (steps []Step, err error) {
	role := strings.ReplaceAll(deployed.Role, ":password", quote.Literal(p.Verifier))
	all, err := generate(ctx, c, role+prepareSQL)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(all, func(s string) bool { return strings.HasPrefix(s, "ALTER SYSTEM") }) {
		_, missing := c.Exec(ctx, "LOAD 'pg_stat_statements'") // a server does not start if a preloaded library is missing
		more, err := generate(ctx, c, strings.ReplaceAll(restartSQL, ":loadable", fmt.Sprint(missing == nil)))
		if err != nil {
			return nil, err
		}
		all = append(all, more...)
	}
	if p.Reset && !slices.ContainsFunc(all, func(s string) bool { return strings.HasPrefix(s, "CREATE ROLE") }) {
		all = append(all, "ALTER ROLE "+Role+" PASSWORD "+quote.Literal(p.Verifier))
	}

	owners := []string{}
	if p.Owners {
		if owners, err = generate(ctx, c, deployed.Owners); err != nil {
			return nil, err
		}
	}
	for _, sql := range append(all, owners...) {
		steps = append(steps, Step{sql, verifier.ReplaceAllString(sql, "'...'")})
	}

	_, current, _, err := readTriggers(ctx, c)
	if err != nil && !conninfo.Withheld(err) {
		return nil, err
	}
	if !current {
		steps = append(steps, Step{createTriggersSQL, `\i publication_trigger.sql -- event triggers that let the ` +
			`application's schema changes succeed`})
	}
	published, err := publish(ctx, c, owners)
	return append(steps, published...), err
}

// publish returns steps that publish the tables that the agent cannot, and make the agent own the publications.
func publish(ctx context.Context, c *pgx.Conn, owners []string) (steps []Step, err error) {
	var needed bool
	err = c.QueryRow(ctx, unpublishedSQL, owners).Scan(&needed)
	if !needed && !conninfo.Withheld(err) {
		return nil, err
	}
	all, err := generate(ctx, c, deployed.Publication+ownedSQL)
	for _, sql := range all {
		steps = append(steps, Step{sql, sql})
	}
	return steps, err
}

//go:embed prepare.sql
var prepareSQL string

//go:embed restart.sql
var restartSQL string

//go:embed owned.sql
var ownedSQL string

//go:embed unpublished.sql
var unpublishedSQL string

var (
	comment  = regexp.MustCompile(`(?m)^\s*--.*$`)
	verifier = regexp.MustCompile(`'SCRAM-SHA-256[^']*'`)
)

// generate returns the statements that psql would run for the queries of a script, each of which ends with \gexec.
// A query that the server rejects yields a comment, and the check after the preparation reports what is still missing.
func generate(ctx context.Context, c *pgx.Conn, script string) (all []string, err error) {
	for query := range strings.SplitSeq(comment.ReplaceAllString(script, ""), `\gexec`) {
		if strings.TrimSpace(query) == "" {
			continue
		}
		rows, _ := c.Query(ctx, query, pgx.QueryExecModeSimpleProtocol)
		statements, err := pgx.CollectRows(rows, pgx.RowTo[string])
		if conninfo.Withheld(err) {
			statements = []string{fmt.Sprintf("-- skipped a step that could not be planned: %q", err)}
		} else if err != nil {
			return nil, fmt.Errorf("plan the preparation of the primary: %w", err)
		}
		all = append(all, statements...)
	}
	isSet := func(s string) bool { return strings.HasPrefix(s, "SET ") } // the agent's sessions have these settings already
	return slices.DeleteFunc(all, isSet), nil
}
