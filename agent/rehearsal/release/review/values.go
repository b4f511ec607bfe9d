package review

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"foreshadow/agent/postgres/inventory"
)

// number returns an attribute that is an integer, or 0.
func number(o *inventory.Object, attribute string) int64 {
	n, _ := strconv.ParseInt(o.Attributes[attribute], 10, 64)
	return n
}

// classifyType accepts a type that holds all values of the old one, and prints them alike.
func classifyType(c inventory.Change) ruling {
	keepsCollation := c.Before.Attributes["attcollation"] == c.After.Attributes["attcollation"]
	if keepsCollation && isWider(c.Before.Attributes["atttypid"], c.After.Attributes["atttypid"]) {
		return observed
	}
	return mustBeUnused.in(RemovedName).because("other values than today's may be refused, stored, compared or returned differently")
}

var (
	integerTypes = []string{"smallint", "integer", "bigint"}
	sizedType    = regexp.MustCompile(`^(character varying|text|numeric)(?:\((\d+)(?:,(\d+))?\))?$`)
)

// isWider compares two results of format_type.
func isWider(before, after string) bool {
	if rank := slices.Index(integerTypes, before); rank >= 0 {
		return slices.Contains(integerTypes[rank:], after)
	}
	old := sizedType.FindStringSubmatch(before)
	now := sizedType.FindStringSubmatch(after)
	if old == nil || now == nil {
		return before == after
	}

	isSameFamily := (old[1] == "numeric") == (now[1] == "numeric")
	oldSize, _ := strconv.Atoi(old[2]) // 0 stands for no limit
	newSize, _ := strconv.Atoi(now[2])
	holdsAll := newSize == 0 || oldSize != 0 && newSize >= oldSize
	return isSameFamily && holdsAll && old[3] == now[3]
}

// classifyLabels accepts further values of an enum. The running version meets one only when something writes it.
func classifyLabels(c inventory.Change) ruling {
	before := c.Before.Items("labels")
	kept := slices.DeleteFunc(c.After.Items("labels"), func(label string) bool { return !slices.Contains(before, label) })
	switch {
	case len(kept) < len(before): // pg_stat_statements does not show which values the application sends
		return mustBeUnused.in(RemovedName).because("a value is removed or renamed")
	case !slices.Equal(kept, before):
		return unaccounted.because("its values are sorted and compared in another order")
	}
	return harmless
}

// classifyOptions classifies the options of a view, and the storage parameters of a table or an index.
func classifyOptions(c inventory.Change) ruling {
	before := c.Before.Items("reloptions")
	after := c.After.Items("reloptions")
	rulings := []ruling{harmless}
	for _, option := range slices.Concat(before, after) {
		name, _, _ := strings.Cut(option, "=")
		isNew := slices.Contains(after, option)
		isReplaced := slices.ContainsFunc(after, func(other string) bool { return strings.HasPrefix(other, name+"=") })
		switch {
		case isNew && slices.Contains(before, option):
		case c.After.Is(inventory.View) && !isReplaced:
			rulings = append(rulings, harmful("it loses the option "+name, "Repeat the view's options in its WITH clause."))
		case c.After.Is(inventory.View):
			rulings = append(rulings, exercisable)
		case isNew:
			rulings = append(rulings, harmlessIf(isTuning(option)))
		case !isReplaced:
			rulings = append(rulings, harmlessIf(!c.IsRecreated()))
		}
	}
	return strictest(rulings...)
}

// isTuning reports whether a storage parameter lets autovacuum run at least as early as by default, or leaves a table at least
// half full.
func isTuning(option string) bool {
	name, text, _ := strings.Cut(option, "=")
	value, err := strconv.ParseFloat(text, 64)
	switch {
	case err != nil:
		return name == "autovacuum_enabled" && slices.Contains([]string{"true", "on"}, text)
	case name == "fillfactor":
		return value >= 50
	case strings.HasSuffix(name, "_scale_factor"):
		return value <= 0.2
	}
	return strings.HasSuffix(name, "_threshold") && value <= 10000
}

// isEqualApartFromTypes reports whether two expressions differ only as a wider type of their columns makes them.
func isEqualApartFromTypes(before, after string) bool {
	return slices.Equal(inventory.Terms(before), inventory.Terms(after)) && (before == after || strings.Contains(before+after, "::"))
}

// extendsList reports whether two conditions have the form column IN (...), and the second has all values of the first.
func extendsList(before, after string) bool {
	oldColumn, oldValues := listOf(before)
	newColumn, newValues := listOf(after)
	isMissing := func(value string) bool { return !slices.Contains(newValues, value) }
	return oldColumn != "" && oldColumn == newColumn && !slices.ContainsFunc(oldValues, isMissing)
}

// listOf reads a condition of the form column IN (...), as the server prints it. For any other, column is empty.
func listOf(condition string) (column string, values []string) {
	terms := inventory.Terms(condition)
	isList := len(terms) == 6 && terms[2] == "=" && terms[3] == "any"
	if !isList {
		return "", nil
	}
	return terms[1], strings.Split(terms[4], "\x00")
}

// castOfText matches a cast as the server prints it. Its operand is a field of JSON, a part of a string, or else a column.
var castOfText = regexp.MustCompile(`(?:'::text(?:\[\])?(?:, \d+)?\)+|\((\w+|"[^"]+")\))::(\w+)`)

var textTypes = []string{"text", "character", "bpchar", "citext"}

// hasFallibleCast reports whether an expression on a table converts text to a type that does not accept all of it.
func (r *reviewer) hasFallibleCast(table *inventory.Object, expression string) bool {
	isText := func(name string) bool {
		return slices.ContainsFunc(r.partsOf(table, inventory.Column), func(column *inventory.Object) bool {
			hasTextType := slices.ContainsFunc(textTypes, func(t string) bool { return strings.HasPrefix(column.Attributes["atttypid"], t) })
			return column.Name == strings.Trim(name, `"`) && hasTextType
		})
	}
	return slices.ContainsFunc(castOfText.FindAllStringSubmatch(expression, -1), func(match []string) bool {
		column, target := match[1], match[2]
		return !slices.Contains(textTypes, target) && (column == "" || isText(column))
	})
}

// unboundedTypes hold every value that an expression of their type returns.
var unboundedTypes = []string{"text", "text[]", "character varying", "numeric", "boolean", "jsonb", "bytea", "tsvector"}

// isFallibleGeneration reports whether the expression of a generated column can fail for values that its table accepts.
func (r *reviewer) isFallibleGeneration(generation *inventory.Object) bool {
	expression := generation.Attributes["adbin"]
	return slices.ContainsFunc(generation.Parents, func(column *inventory.Object) bool {
		if column.Attributes["attgenerated"] == "" {
			return false
		}
		isBounded := !slices.Contains(unboundedTypes, column.Attributes["atttypid"])
		return isBounded || slices.Contains(inventory.Terms(expression), "/") || r.hasFallibleCast(generation.Relation, expression)
	})
}
