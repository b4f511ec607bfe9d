package recorder

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// marker stands for a value in a template. SQL text cannot contain it.
const marker = "\x00"

// A template is a statement without its values. Executions with the same text and uses are one statement.
type template struct {
	text  string // has a marker for each value
	uses  []int  // the slot of each marker; a parameter can occur several times
	slots []slot
}

// A slot is a parameter, or a constant that may vary.
type slot struct {
	constant string // the text to write; "" = write a parameter
	typeName string // of the parameter; "" = unknown
}

func (t *template) key() string { return fmt.Sprint(t.text, t.uses) }

// merge adds another execution. A constant is kept only if all executions have it.
func (t *template) merge(other *template) {
	for i, s := range other.slots {
		if t.slots[i].constant != s.constant {
			t.slots[i].constant = ""
		}
		t.slots[i].typeName = widerType(t.slots[i].typeName, s.typeName)
	}
}

// render returns the statement, and the types of its parameters if any is known.
func (t *template) render() (sql string, types []string) {
	values := make([]string, len(t.slots))
	for i, s := range t.slots {
		values[i] = s.constant
		if s.constant == "" {
			types = append(types, cmp.Or(s.typeName, "unknown"))
			values[i] = fmt.Sprint("$", len(types))
		}
	}
	if !slices.ContainsFunc(types, func(name string) bool { return name != "unknown" }) {
		types = nil
	}

	var out strings.Builder
	for i, part := range strings.Split(t.text, marker) {
		out.WriteString(part)
		if i == len(t.uses) {
			break
		}

		value := values[t.uses[i]]
		if value[0] == '-' && !strings.HasSuffix(part, " ") && !strings.HasSuffix(part, "(") {
			out.WriteByte(' ') // the sign must not become part of an operator
		}
		out.WriteString(value)
	}
	return out.String(), types
}

// size returns the approximate number of bytes that the template occupies.
func (t *template) size() int {
	const slotBytes = 48
	size := len(t.text) + slotBytes*len(t.uses)
	for _, s := range t.slots {
		size += len(s.constant)
	}
	return size
}
