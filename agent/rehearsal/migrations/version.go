package migrations

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// version holds the numbers of a version, without leading zeros and without trailing parts that are zero. They are
// strings because Flyway's can have any length.
type version []string

// leadingVersion matches Flyway's V1.2 and V1_2, and numbers such as 0003, 1.2 and Diesel's 2026-01-02-030405.
var leadingVersion = regexp.MustCompile(`^([Vv]\d+([._]\d+)*|\d+([.-]\d+)*)`)

// parseVersion returns the version with which a name begins, or nil.
func parseVersion(name string) (v version) {
	text := strings.NewReplacer("V", "", "v", "", "-", "", "_", ".").Replace(leadingVersion.FindString(name))
	if text == "" {
		return nil
	}

	for part := range strings.SplitSeq(text, ".") {
		v = append(v, cmp.Or(strings.TrimLeft(part, "0"), "0"))
	}
	for len(v) > 1 && v[len(v)-1] == "0" {
		v = v[:len(v)-1]
	}
	return v
}

func (v version) String() string { return strings.Join(v, ".") }

func (v version) compare(other version) int { return slices.CompareFunc(v, other, compareNumbers) }

// compareNumbers compares two numbers that have no leading zeros.
func compareNumbers(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) }

func byVersion(a, b *migration) int { return cmp.Or(compareVersions(a, b), byName(a, b)) }

// compareVersions puts migrations without a version last.
func compareVersions(a, b *migration) int {
	if (a.version == nil) != (b.version == nil) {
		return len(b.version) - len(a.version)
	}
	return a.version.compare(b.version)
}

func byName(a, b *migration) int { return strings.Compare(a.relative, b.relative) }

func byKey(a, b *migration) int { return strings.Compare(a.key, b.key) }

var (
	leadingNumber = regexp.MustCompile(`^\d+`)
	numberOrText  = regexp.MustCompile(`\d+|\D+`)
)

// compareNaturally orders paths as a person would: 10 follows 9, and case does not matter.
func compareNaturally(a, b string) int {
	split := func(path string) []string { return numberOrText.FindAllString(strings.ToLower(path), -1) }
	return slices.CompareFunc(split(a), split(b), func(x, y string) int {
		if isDigit(x[0]) && isDigit(y[0]) {
			return compareNumbers(strings.TrimLeft(x, "0"), strings.TrimLeft(y, "0"))
		}
		return strings.Compare(x, y)
	})
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }
