package summary

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"foreshadow/sql/quote"
	"foreshadow/sql/units"
)

// Fields is a plan as it is stored. Unlike the plan's struct, it lacks the fields that later releases added.
type Fields = map[string]any

// Parse reads a stored plan. Numbers keep their digits.
func Parse(plan string) (stored Fields, err error) {
	decoder := json.NewDecoder(strings.NewReader(plan))
	decoder.UseNumber()
	err = decoder.Decode(&stored)
	return stored, err
}

// labels turns a key into words, without its unit.
var labels = strings.NewReplacer("_bytes", "", "_seconds", "", "_", " ")

// List adds an item for each field and each note, in the order of the keys. The caller names the keys to leave out, so
// that a new field is never omitted.
func (s *Items) List(stored Fields, except ...string) {
	for _, key := range slices.Sorted(maps.Keys(stored)) {
		switch {
		case slices.Contains(except, key):
		case key == "notes":
			notes, _ := stored[key].([]any) // null if there are none
			for _, note := range notes {
				s.Add("note: %v", note)
			}
		default:
			s.Add("%s: %s", labels.Replace(key), describe(key, stored[key]))
		}
	}
}

// describe formats a value of a plan. The key determines the unit.
func describe(key string, value any) string {
	switch v := value.(type) {
	case nil:
		return "none"
	case []any:
		return quote.Join(v, "; ", func(item any) string { return describe(key, item) })
	case Fields:
		names := slices.Sorted(maps.Keys(v))
		return "(" + quote.Join(names, ", ", func(name string) string { return name + " = " + describe(name, v[name]) }) + ")"
	case json.Number:
		switch n, _ := v.Float64(); {
		case strings.HasSuffix(key, "bytes"):
			return units.Size(n)
		case strings.HasSuffix(key, "seconds"):
			return Seconds(n)
		}
	}
	return fmt.Sprint(value)
}

// Seconds formats a duration, in days if it is long.
func Seconds(n float64) string {
	if days := n / 86400; days >= 2 {
		return fmt.Sprintf("%.4g days", days)
	}
	return units.Seconds(n)
}
