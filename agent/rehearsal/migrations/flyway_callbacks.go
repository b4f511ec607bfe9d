package migrations

import (
	"regexp"
	"slices"
	"strings"

	"foreshadow/sql/lexer"
)

// flywayCallback matches the callbacks of flyway migrate that run if it succeeds.
var flywayCallback = regexp.MustCompile(`^(afterConnect|afterMigrateOperationFinish|(?:before|after)` +
	`(?:Validate|(?:Each)?Migrate(?:Statement|Applied)?|Versioned|Repeatables))(?:__.*)?\.\w+$`)

// callbackEvent returns the event for which Flyway runs a file, or "".
func callbackEvent(f *file) string {
	if match := flywayCallback.FindStringSubmatch(f.base()); match != nil && (f.isSQL() || f.isProgram()) {
		return match[1]
	}
	return ""
}

// readCallbacks returns the callbacks by their events, in the order of their descriptions.
func (r *reader) readCallbacks() (map[string][]unit, error) {
	files := slices.SortedStableFunc(slices.Values(r.files), func(a, b *file) int { return strings.Compare(a.base(), b.base()) })
	callbacks := map[string][]unit{}
	for _, f := range files {
		event := callbackEvent(f)
		switch {
		case event == "":
			continue
		case !f.isSQL():
			r.assume("the callback %s does not affect the database; it was not run", f.relative)
			continue
		case strings.HasSuffix(event, "Statement"):
			return nil, refuse(f.path, "a callback for each statement is not supported", hintCommand)
		}

		text, err := r.tool.decode(f)
		if err != nil {
			return nil, err
		}
		units, err := r.parseFlyway(f, text)
		if err != nil {
			return nil, err
		}
		callbacks[event] = append(callbacks[event], units...)
	}
	return callbacks, nil
}

// flywaySession lists what Flyway runs in its session.
type flywaySession struct {
	units     []unit
	callbacks map[string][]unit
	schema    string
	source    *file // stands for the statements that Flyway itself sends
}

func (s *flywaySession) addCallbacks(events ...string) {
	for _, event := range events {
		s.units = append(s.units, s.callbacks[event]...)
	}
}

// reset adds statements that undo settings, and then sets the search path.
func (s *flywaySession) reset(statements ...string) {
	if s.schema != "" {
		statements = append(statements, setSearchPath(s.schema))
	}
	s.units = append(s.units, unit{source: s.source, queries: statements})
}

// addMigration adds a migration with the callbacks that run in its transaction. Flyway then resets the role and the
// search path.
func (s *flywaySession) addMigration(m unit) {
	group := slices.Concat(s.callbacks["beforeEachMigrate"], []unit{m}, s.callbacks["afterEachMigrate"])
	for i, u := range group {
		u.transaction = m.transaction
		u.beginsMigration = i == 0
		u.isContinued = i < len(group)-1
		s.units = append(s.units, u)
	}

	setsSession := func(p piece) bool { return setsRoleOrPath.MatchString(lexer.Outline(p.statement)) }
	if slices.ContainsFunc(splitQuery(m.queries[0]), setsSession) {
		s.reset("RESET ROLE", "RESET search_path")
	}
}

var setsRoleOrPath = regexp.MustCompile(`^set (session )?(role|search_path|schema) `)

// addFlywayCallbacks adds the callbacks. Some run even if no migration is pending.
func addFlywayCallbacks(r *reader, migrations []unit) ([]unit, error) {
	callbacks, err := r.readCallbacks()
	if err != nil {
		return nil, err
	}
	s := &flywaySession{callbacks: callbacks, schema: r.searchSchema, source: r.files[0]}
	s.reset()
	s.addCallbacks("afterConnect")
	connected := len(s.units)

	// The first callbacks have a separate connection, so their settings do not reach the migrations.
	s.addCallbacks("beforeValidate", "afterValidate", "beforeMigrate")
	if len(s.units) > connected {
		s.reset("RESET ALL")
		s.addCallbacks("afterConnect")
	}

	hasRepeatables := false
	for _, m := range migrations {
		if strings.HasPrefix(m.source.base(), "R") && !hasRepeatables {
			hasRepeatables = true
			s.addCallbacks("afterVersioned", "beforeRepeatables")
		}
		s.addMigration(m)
	}

	if !hasRepeatables {
		s.addCallbacks("afterVersioned")
	}
	if len(migrations) > 0 {
		s.addCallbacks("afterMigrateApplied")
	}
	s.addCallbacks("afterMigrate", "afterMigrateOperationFinish")
	if len(s.units) == connected {
		return nil, nil
	}
	return s.units, nil
}
