package risk

import (
	"slices"
	"strings"

	"foreshadow/sql/lexer"
	"foreshadow/sql/sqlerr"
)

// unsupportedMetaCommands lists the psql meta-commands that include other SQL or redirect later statements. A script
// that uses them cannot be analyzed.
var unsupportedMetaCommands = strings.Fields("i ir include include_relative c connect gexec copy if elif else endif")

// parseForPsql parses a script with psql meta-commands or COPY data. It rejects a script that only psql can run.
func parseForPsql(sql string) (*Script, error) {
	plain, data, commands := lexer.BlankPsql(sql)
	s, err := parse(plain)
	if err != nil {
		return nil, err
	}
	if name, ok := first(commands, func(c string) bool { return slices.Contains(unsupportedMetaCommands, c) }); ok {
		return nil, sqlerr.New(sqlerr.FeatureNotSupported, "what psql's command \\%s does cannot be read here", name).
			WithHint("Replace it with the SQL that it would run.")
	}
	s.psql = true
	for _, st := range s.statements {
		st.data = strings.Join(data[st.end], "")
	}
	return s, nil
}
