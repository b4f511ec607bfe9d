package risk

import (
	"regexp"
	"strings"

	"foreshadow/sql/sqlerr"
)

var (
	copyFromStdin = regexp.MustCompile(`(?is)^\s*COPY\s[^;]*\sFROM\s+STDIN\b[^;]*;\s*$`)
	metaCommand   = regexp.MustCompile(`^\s*\\([a-z!?]+)`)
)

// unsupportedMetaCommands lists the psql meta-commands that include other SQL or redirect later statements. A script that uses them
// cannot be analyzed.
var unsupportedMetaCommands = map[string]bool{"i": true, "ir": true, "include": true, "include_relative": true, "c": true,
	"connect": true, "gexec": true, "copy": true,
	"if": true, "elif": true, "else": true, "endif": true}

// rowsOf is the data of a COPY, identified by the offset at which the statement ends.
type rowsOf struct {
	end  int
	data string
}

// forPsql blanks out psql meta-commands and the data of COPY ... FROM STDIN, preserving offsets. ok is false if there
// are none.
func forPsql(sql string) (plain string, rows []rowsOf, ok bool) {
	var out strings.Builder
	blank := func(line string) {
		text := strings.TrimSuffix(line, "\n")
		out.WriteString(strings.Repeat(" ", len(text)) + line[len(text):])
	}
	var copying *rowsOf
	begun := 0 // output offset of the current statement
	for line := range strings.Lines(sql) {
		bare := strings.TrimRight(line, "\r\n")
		switch {
		case copying != nil:
			blank(line)
			if bare == `\.` {
				rows, copying = append(rows, *copying), nil
				begun = out.Len()
			} else {
				copying.data += bare + "\n"
			}
		case metaCommand.MatchString(line):
			blank(line)
			ok = true
		default:
			out.WriteString(line)
			statement := out.String()[begun:]
			if strings.HasSuffix(strings.TrimSpace(bare), ";") {
				if copyFromStdin.MatchString(statement) {
					copying, ok = &rowsOf{end: begun + len(strings.TrimRight(statement, "; \t\r\n"))}, true
				}
				begun = out.Len()
			}
		}
	}
	if copying != nil {
		rows = append(rows, *copying)
	}
	return out.String(), rows, ok
}

// attachCopyData attaches the data to each COPY, and rejects a script that only psql can run.
func (s *Script) attachCopyData(sql string, rows []rowsOf) error {
	s.psql = true
	for _, r := range rows {
		for _, st := range s.statements {
			if st.end == r.end {
				st.data = r.data
			}
		}
	}
	for line := range strings.Lines(sql) {
		if m := metaCommand.FindStringSubmatch(line); m != nil && unsupportedMetaCommands[m[1]] {
			return sqlerr.New(sqlerr.FeatureNotSupported, "what psql's command \\%s does cannot be read here", m[1]).
				WithHint("Replace it with the SQL that it would run.")
		}
	}
	return nil
}
