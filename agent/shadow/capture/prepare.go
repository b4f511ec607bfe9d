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
)

// Role is the agent's role on a primary that Preparation prepares.
const Role = "foreshadow"

// Preparation is what an administrator wants to do on a primary for the agent.
type Preparation struct {
	Verifier string // of the role's password, as SCRAM-SHA-256; the password itself stays here
	Reset    bool   // it also replaces the password of a role that exists
	Owners   bool   // the role becomes a member of the tables' owners, so that it publishes new tables by itself
}

// Step is SQL that runs in a transaction of its own.
type Step struct {
	SQL   string
	Shown string // for people: without the verifier, and the name of a long script
}

// Plan lists what the primary lacks for the agent, and changes nothing. The session is an administrator's: a
// superuser's, or on a managed service that of a role with CREATEROLE.
func (p Preparation) Plan(ctx context.Context, c *pgx.Conn) (steps []Step, err error) {
	role := strings.ReplaceAll(deployed.Role, ":password", "'"+strings.ReplaceAll(p.Verifier, "'", "''")+"'")
	all, err := generate(ctx, c, role+prepareSQL)
	if err != nil {
		return nil, err
	}
	if p.Reset && !slices.ContainsFunc(all, func(s string) bool { return strings.HasPrefix(s, "CREATE ROLE") }) {
		all = append(all, "ALTER ROLE "+Role+" PASSWORD '"+p.Verifier+"'")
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
	if err != nil {
		return nil, err
	}
	if !current {
		steps = append(steps, Step{createTriggersSQL, `\i publication_trigger.sql -- event triggers that let the ` +
			`application's schema changes succeed`})
	}
	published, err := publish(ctx, c, owners)
	return append(steps, published...), err
}

// publish adds tables to the publications that the agent could not add itself, and leaves the publications to it.
func publish(ctx context.Context, c *pgx.Conn, owners []string) (steps []Step, err error) {
	var needed bool
	if err := c.QueryRow(ctx, unpublishedSQL, owners).Scan(&needed); err != nil || !needed {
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

//go:embed owned.sql
var ownedSQL string

//go:embed unpublished.sql
var unpublishedSQL string

var (
	comment  = regexp.MustCompile(`(?m)^\s*--.*$`)
	verifier = regexp.MustCompile(`'SCRAM-SHA-256[^']*'`)
)

// generate returns the statements that psql would run for the queries of a script, each of which ends with \gexec.
func generate(ctx context.Context, c *pgx.Conn, script string) (all []string, err error) {
	for query := range strings.SplitSeq(comment.ReplaceAllString(script, ""), `\gexec`) {
		if strings.TrimSpace(query) == "" {
			continue
		}
		rows, err := c.Query(ctx, query, pgx.QueryExecModeSimpleProtocol)
		if err != nil {
			return nil, fmt.Errorf("see what the primary lacks: %w", err)
		}
		some, err := pgx.CollectRows(rows, pgx.RowTo[string])
		if err != nil {
			return nil, fmt.Errorf("see what the primary lacks: %w", err)
		}
		all = append(all, some...)
	}
	isSet := func(s string) bool { return strings.HasPrefix(s, "SET ") } // which the agent's sessions have already
	return slices.DeleteFunc(all, isSet), nil
}
