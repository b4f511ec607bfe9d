package migrations

import (
	"slices"
	"strings"
)

// markStart records the place of the next statement, if a run of the tool can begin there.
func (w *scriptWriter) markStart(u unit) {
	isRecorded := w.tool.recordsStatements && !u.transaction && w.block == noBlock && len(w.starts) > 0
	if !w.isAtStart && !isRecorded {
		return
	}

	if w.out.Len() > 0 && !strings.HasSuffix(w.out.String(), "\n") {
		w.out.WriteString("\n")
	}
	w.starts = append(w.starts, w.out.Len())
	w.isAtStart = false
}

// resumeLines returns the lines of all starts but the first.
func (w *scriptWriter) resumeLines() (lines []int) {
	line, counted := 1, 0
	for i, offset := range w.starts {
		line += strings.Count(w.out.String()[counted:offset], "\n")
		counted = offset
		if i > 0 {
			lines = append(lines, line)
		}
	}
	return lines
}

// sessionSetup returns the statements that precede the first migration.
func sessionSetup(units []unit) (script string) {
	first := slices.IndexFunc(units, func(u unit) bool { return u.beginsMigration })
	for _, u := range units[:max(first, 0)] {
		for _, query := range u.queries {
			script += query + "\n;\n"
		}
	}
	return script
}
