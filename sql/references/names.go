// Package references finds the columns that hold keys of other tables, also without a foreign key. Predictive instances
// and type changes share its rules for names. It runs no query itself.
package references

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

var (
	// nameWord matches the words of snake_case, CamelCase and of class names such as App\Models\Post.
	nameWord = regexp.MustCompile(`\p{Lu}?[\p{Ll}\d]+|\p{Lu}+`)
	// idColumn matches the name of a reference and captures what it refers to.
	idColumn = regexp.MustCompile(`^(.+?)(?:_id|_ID|Id|ID)$|^(parent)$`)
	// hierarchy matches the names of columns that refer to their own table.
	hierarchy = regexp.MustCompile(`(?i)parent|ancest|path|tree|lineage|root|thread|reply|travers|hierarch`)
	// tableName matches the simplified names of columns that hold the name of a table or class.
	tableName = regexp.MustCompile(`(table|model|class|collection|entity|resource|object)(name|type|kind)?$|^(type|kind)$`)
	// anyRow matches the simplified nouns that fit the rows of any table.
	anyRow = regexp.MustCompile(`^(target|source|subject|related|foreign|ref|reference|record|row|item|object|entity|resource|model)+$`)
	// userRoles lists words that usually denote a reference to a user.
	userRoles = strings.Fields("author owner creator assignee assignedto createdby updatedby sender actor")
)

// Noun returns what a column refers to according to its name, such as "order" for order_id, or "".
func Noun(column string) string {
	if match := idColumn.FindStringSubmatch(column); match != nil {
		return match[1] + match[2]
	}
	return ""
}

// IsTypeColumn reports whether a column names the table of a polymorphic reference, as in Rails and Laravel.
func IsTypeColumn(column, noun string) bool { return simplified(column) == simplified(noun)+"type" }

// NamesAnyRow reports whether a noun, such as target_record, does not tell to which table it refers.
func NamesAnyRow(noun string) bool { return anyRow.MatchString(simplified(noun)) }

// MayHoldTableName reports whether a column's name suggests that its values name tables.
func MayHoldTableName(column string) bool { return tableName.MatchString(simplified(column)) }

// MayName reports whether a table's name contains the last word of a noun, as page_revisions does for latest_revision.
func MayName(table, noun string) bool {
	words := nameWord.FindAllString(noun, -1)
	return len(words) > 0 && strings.Contains(simplified(table), strings.TrimSuffix(simplified(words[len(words)-1]), "y"))
}

// NamesHierarchy reports whether a column's name suggests that it refers to its own table.
func NamesHierarchy(column string) bool { return hierarchy.MatchString(column) }

// Tables holds the tables that can be referenced, by schema and simplified name.
type Tables[T any] map[[2]string]*T

// Add registers a table.
func (n Tables[T]) Add(schema, name string, table *T) { n[[2]string{schema, simplified(name)}] = table }

// Find returns the table that a noun names, or nil. It also tries plural forms, and the noun without its leading words.
func (n Tables[T]) Find(schema, noun string) *T {
	for words := nameWord.FindAllString(noun, -1); len(words) > 0; words = words[1:] {
		stem := simplified(strings.Join(words, ""))
		for _, name := range []string{stem, stem + "s", stem + "es", strings.TrimSuffix(stem, "y") + "ies"} {
			if t := n[[2]string{schema, name}]; t != nil {
				return t
			}
		}
	}
	return nil
}

// Parent is like Find for a column of a table. It also knows the roles of users, and references within that table.
func (n Tables[T]) Parent(schema, table, noun string) *T {
	switch named := n.Find(schema, noun); {
	case named != nil:
		return named
	case slices.Contains(userRoles, simplified(noun)):
		return n.Find(schema, "user")
	case NamesHierarchy(noun):
		return n[[2]string{schema, simplified(table)}]
	}
	return nil
}

func simplified(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, name)
}
