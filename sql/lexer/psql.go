package lexer

import (
	"regexp"
	"strings"
)

var (
	copyFromStdin = regexp.MustCompile(`(?is)^\s*COPY\s[^;]*\sFROM\s+STDIN\b[^;]*;\s*$`)
	metaCommand   = regexp.MustCompile(`^\s*\\([a-z!?]+)`)
)

// BlankPsql blanks out psql meta-commands and the data of COPY ... FROM STDIN, preserving offsets. It returns the lines
// of data by the offset at which their statement ends, and the names of the meta-commands.
func BlankPsql(sql string) (plain string, data map[int][]string, commands []string) {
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
