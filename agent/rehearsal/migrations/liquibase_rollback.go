package migrations

import (
	"fmt"
	"regexp"
)

// These match a rollback that contains no SQL.
var (
	emptyRollback      = regexp.MustCompile(`(?i)^\s*(not required|empty)`)
	referencedRollback = regexp.MustCompile(`(?i)changesetId:`)
)

// addRollback adds a line to the changeset's rollback, which has separate attributes for splitting.
func (c *changeset) addRollback(line int, sql string) {
	if c.rollback == nil {
		c.rollback = &changeset{line: line, attributes: map[string]string{
			"splitstatements": c.attributes["rollbacksplitstatements"], "enddelimiter": c.attributes["rollbackenddelimiter"]}}
	}
	c.rollback.sql += sql + "\n"
}

func parseLiquibaseRollback(m *migration) ([]unit, error) {
	rollback := m.changeset.rollback
	switch {
	case emptyRollback.MatchString(rollback.sql):
		return nil, nil
	case referencedRollback.MatchString(rollback.sql):
		return nil, refuse(fmt.Sprintf("%s:%d", m.path, rollback.line+1), "a rollback that names another changeset is not supported",
			"Write its SQL after --rollback.")
	}

	isBare := !m.changeset.isEnabled("runintransaction", true)
	return []unit{{queries: rollback.split(), line: rollback.line, commented: rollback.sql,
		transaction: !isBare, forbidsTransaction: isBare}}, nil
}
