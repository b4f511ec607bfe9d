package risk

import (
	"regexp"
	"slices"
	"strings"

	"foreshadow/sql/sqlerr"
)

var (
	copyFromStdin = regexp.MustCompile(`(?is)^\s*COPY\s[^;]*\sFROM\s+STDIN\b[^;]*;\s*$`)
	metaCommand   = regexp.MustCompile(`^\s*\\([a-z!?]+)`)
)

// unsupportedMetaCommands lists the psql meta-commands that include other SQL or redirect later statements. A script
// that uses them cannot be analyzed.
var unsupportedMetaCommands = strings.Fields("i ir include include_relative c connect gexec copy if elif else endif")

// parseForPsql parses a script with psql meta-commands or COPY data. It rejects a script that only psql can run.
func parseForPsql(sql string) (*Script, error) {
	plain, data, commands := forPsql(sql)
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

// forPsql blanks out psql meta-commands and the data of COPY ... FROM STDIN, preserving offsets. It returns the lines
// of data by the offset at which their statement ends, and the names of the meta-commands.
func forPsql(sql string) (plain string, data map[int][]string, commands []string) {
	var out strings.Builder
	data = map[int][]string{}
	begun, copying := 0, 0 // the offsets at which the current statement begins and the COPY that reads data ends
	for line := range strings.Lines(sql) {
		bare := strings.TrimRight(line, "\r\n")
		switch command := metaCommand.FindStringSubmatch(line); {
		case copying > 0 && bare == `\.`:
			copying = 0
		case copying > 0:
			data[copying] = append(data[copying], bare+"\n")
		case command != nil:
			commands = append(commands, command[1])
		default:
			out.WriteString(line)
			if strings.HasSuffix(strings.TrimSpace(bare), ";") {
				if statement := out.String()[begun:]; copyFromStdin.MatchString(statement) {
					copying = begun + len(strings.TrimRight(statement, "; \t\r\n"))
				}
				begun = out.Len()
			}
			continue
		}
		out.WriteString(strings.Repeat(" ", len(bare)) + line[len(bare):])
	}
	return out.String(), data, commands
}
