// Package keyform infers from a sample how an application makes its keys: as UUIDs, as random texts or numbers, or from
// the time. Forecasts use it to date rows, and predictive instances to make new keys. It runs no query.
package keyform

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"foreshadow/sql/quote"
)

// SampleSize is the number of keys that is enough for Infer.
const SampleSize = 200

// minKeys is the number of keys below which their distribution shows nothing.
const minKeys = 20

// Sample holds the newest keys of a column.
type Sample struct {
	Keys    []string  // as text, the newest first
	Created []float64 // the creation time of each key's row in seconds since 1970, or nil
	Now     time.Time
}

// Kind says how new keys are made.
type Kind int

// Kinds of keys.
const (
	Counted Kind = iota // no other kind fits, so the keys are taken to contain a counter
	UUID                // a UUID, possibly after a prefix
	Token               // a text that ends in random characters
	Number              // a large integer that is random, or has a Clock
)

// Form describes the keys of a column.
type Form struct {
	Kind    Kind
	Clock   *Clock // nil unless the keys contain their creation time
	Pattern string // a regular expression that the sampled texts match, or ""
	Length  int    // of those texts, or 0 if the Pattern does not depend on it

	Version string // the hexadecimal digit of a UUID's version, or "" if it has none
	IsUpper bool   // a UUID is written in capitals

	// The last Tail characters of a Token are drawn from the Alphabet, except for those in Kept.
	Tail     int
	Alphabet string
	Kept     []Span

	Low, High int64 // the range of a random Number
}

// Span is a range of characters in a tail. The first character has the position 1, as in SQL.
type Span struct{ Start, Length int }

// Infer returns the form of a column's keys.
func Infer(s Sample) Form {
	s = s.withUsualLength()
	if len(s.Keys) == 0 {
		return Form{}
	}
	if numbers := largeNumbers(s.Keys); numbers != nil {
		return inferNumber(s, numbers)
	}
	if allMatch(s.Keys, uuidAtEnd) {
		return inferUUID(s)
	}

	form := Form{Pattern: patternOf(s.Keys), Clock: findTextClock(s, tokenClocks)}
	if form.Pattern != "" {
		form.Length = len(s.Keys[0])
	}
	if c := form.Clock; c != nil {
		form.Kind = Token
		form.Tail = c.Length
		form.Alphabet = c.Digits
		form.Kept = c.fixed
		return form
	}
	form.findRandomTail(s.Keys)
	return form
}

// Matches returns the SQL condition that a text has the Pattern and the Length. The length is not a part of the pattern,
// because PostgreSQL matches a counted repetition five times more slowly.
func (f Form) Matches(text string) string {
	condition := text + " ~ " + quote.Literal(f.Pattern)
	if f.Length > 0 {
		condition += fmt.Sprintf(" AND length(%s) = %d", text, f.Length)
	}
	return "(" + condition + ")"
}

// Possibilities returns the number of keys from which a new one is drawn at random, or +Inf if it cannot collide.
func (f Form) Possibilities() float64 {
	switch {
	case f.Clock != nil || f.Kind == Counted || f.Kind == UUID:
		return math.Inf(1)
	case f.Kind == Number:
		return float64(f.High) - float64(f.Low)
	}

	random := f.Tail
	for _, span := range f.Kept {
		random -= span.Length
	}
	return math.Pow(float64(len(f.Alphabet)), float64(random))
}

// withUsualLength leaves out rare exceptions, such as the key of a built-in row.
func (s Sample) withUsualLength() Sample {
	counts := map[int]int{}
	for _, key := range s.Keys {
		counts[len(key)]++
	}

	usual := Sample{Now: s.Now}
	for i, key := range s.Keys {
		if 10*counts[len(key)] < 9*len(s.Keys) {
			continue
		}
		usual.Keys = append(usual.Keys, key)
		if s.Created != nil {
			usual.Created = append(usual.Created, s.Created[i])
		}
	}
	if usual.Keys == nil {
		return s
	}
	return usual
}

func allMatch(keys []string, pattern *regexp.Regexp) bool {
	return !slices.ContainsFunc(keys, func(key string) bool { return !pattern.MatchString(key) })
}

// uuidLength is the length of a UUID with its hyphens.
const uuidLength = 36

var uuidAtEnd = regexp.MustCompile(`(?i)[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

// inferUUID takes the version that most keys have. See RFC 9562 for the layout. The times in versions 1 and 6 are not
// recognized.
func inferUUID(s Sample) Form {
	form := Form{Kind: UUID, IsUpper: true}
	versions := map[string]int{}
	digits := Sample{Created: s.Created, Now: s.Now}
	for _, key := range s.Keys {
		text := key[len(key)-uuidLength:]
		form.IsUpper = form.IsUpper && text == strings.ToUpper(text)
		if strings.ContainsAny(text[19:20], "89abAB") && strings.ContainsAny(text[14:15], "12345678") {
			versions[text[14:15]]++
		}
		digits.Keys = append(digits.Keys, strings.ToLower(strings.ReplaceAll(text, "-", "")))
	}

	form.Pattern = uuidAtEnd.String()
	for version, count := range versions {
		if 2*count > len(s.Keys) {
			form.Version = version
			form.Pattern = "(?i)-[1-8][0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$"
		}
	}
	form.Clock = findTextClock(digits, []Clock{uuidClock})
	return form
}

// minLargeNumber is beyond the reach of any sequence.
const minLargeNumber = 1 << 44

// largeNumbers returns the keys as integers, or nil unless all are integers and most are large.
func largeNumbers(keys []string) (numbers []int64) {
	large := 0
	for _, key := range keys {
		n, err := strconv.ParseInt(key, 10, 64)
		if err != nil || strconv.FormatInt(n, 10) != key {
			return nil
		}
		if n >= minLargeNumber || n <= -minLargeNumber {
			large++
		}
		numbers = append(numbers, n)
	}
	if 2*large <= len(keys) {
		return nil
	}
	return numbers
}

func inferNumber(s Sample, numbers []int64) Form {
	if clock := findNumberClock(s, numbers); clock != nil {
		return Form{Kind: Number, Clock: clock}
	}

	rises := 0
	for i := 1; i < len(numbers); i++ {
		if numbers[i-1] > numbers[i] {
			rises++
		}
	}
	form := Form{Kind: Number, Low: slices.Min(numbers), High: slices.Max(numbers)}
	isOrdered := 5*rises >= 4*len(numbers)
	if len(numbers) < minKeys || isOrdered || form.Possibilities() < minLargeNumber {
		return Form{}
	}
	return form
}
