package keyform

import (
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"
)

var now = time.Date(2026, 11, 22, 0, 0, 0, 0, time.UTC)

// application makes the key of row n, which was created at a time in milliseconds.
type application func(random *rand.Rand, n int, ms int64) string

func sampleOf(makeKey application, withTimes bool) Sample {
	random := rand.New(rand.NewPCG(1, 2))
	s := Sample{Now: now}
	for age := range SampleSize {
		at := now.Add(-time.Duration(age) * time.Hour)
		s.Keys = append(s.Keys, makeKey(random, 5000-age, at.UnixMilli()))
		if withTimes {
			s.Created = append(s.Created, float64(at.Unix()))
		}
	}
	return s
}

func draw(random *rand.Rand, alphabet string, length int) string {
	text := make([]byte, length)
	for i := range text {
		text[i] = alphabet[random.IntN(len(alphabet))]
	}
	return string(text)
}

func write(n int64, digits string, width int) (text string) {
	for range width {
		text = string(digits[n%int64(len(digits))]) + text
		n /= int64(len(digits))
	}
	return text
}

func uuid(random *rand.Rand, start, version string) string {
	return fmt.Sprintf("%s-%s-%s%s-%s%s-%s", start[:8], start[8:], version, draw(random, Hexadecimal, 3), draw(random, "89ab", 1),
		draw(random, Hexadecimal, 3), draw(random, Hexadecimal, 12))
}

func TestKeysGetTheirKind(t *testing.T) {
	t.Parallel()
	words := strings.Fields("the quick import of orders fails when another release is tested before noon")
	for name, c := range map[string]struct {
		makeKey application
		kind    Kind
		isTimed bool
	}{
		"UUIDv4": {func(r *rand.Rand, _ int, _ int64) string { return uuid(r, draw(r, Hexadecimal, 12), "4") }, UUID, false},
		"UUIDv7": {func(r *rand.Rand, _ int, ms int64) string { return uuid(r, write(ms, Hexadecimal, 12), "7") }, UUID, true},
		"ULID":   {func(r *rand.Rand, _ int, ms int64) string { return write(ms, crockford, 10) + draw(r, crockford, 16) }, Token, true},
		"CUID": {func(r *rand.Rand, _ int, ms int64) string {
			return "c" + write(ms, decimal+lower, 8) + draw(r, decimal+lower, 16)
		}, Token, true},
		"ObjectId": {func(r *rand.Rand, _ int, ms int64) string {
			return write(ms/1000, Hexadecimal, 8) + draw(r, Hexadecimal, 16)
		}, Token, true},
		"Nano ID":   {func(r *rand.Rand, _ int, _ int64) string { return draw(r, decimal+lower+upper+"_-", 21) }, Token, false},
		"digest":    {func(r *rand.Rand, _ int, _ int64) string { return draw(r, Hexadecimal, 32) }, Token, false},
		"snowflake": {func(_ *rand.Rand, n int, ms int64) string { return fmt.Sprint((ms-1420070400000)<<22 + int64(n)) }, Number, true},
		"hash":      {func(r *rand.Rand, _ int, _ int64) string { return fmt.Sprint(int64(r.Uint64())) }, Number, false},

		"serial":         {func(_ *rand.Rand, n int, _ int64) string { return fmt.Sprint(n) }, Counted, false},
		"large serial":   {func(_ *rand.Rand, n int, _ int64) string { return fmt.Sprint(1<<50 + n) }, Counted, false},
		"invoice number": {func(_ *rand.Rand, n int, _ int64) string { return fmt.Sprintf("INV-%08d", n) }, Counted, false},
		"date":           {func(_ *rand.Rand, _ int, ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }, Counted, false},
		"slug": {func(r *rand.Rand, _ int, _ int64) string {
			r.Shuffle(len(words), func(i, j int) { words[i], words[j] = words[j], words[i] })
			return strings.Join(words[:6], "-")
		}, Counted, false},
	} {
		for _, withTimes := range []bool{false, true} {
			sample := sampleOf(c.makeKey, withTimes)
			form := Infer(sample)
			if form.Kind != c.kind || (form.Clock != nil) != c.isTimed {
				t.Errorf("%s: form = %+v, want kind %d and a clock: %t", name, form, c.kind, c.isTimed)
			}
			if !allMatch(sample.Keys, regexp.MustCompile(form.Pattern)) {
				t.Errorf("%s: a key such as %s does not match %s", name, sample.Keys[0], form.Pattern)
			}
		}
	}
}

func TestConditionForTokensTestsTheirPrefixCharactersAndLength(t *testing.T) {
	t.Parallel()
	form := Infer(sampleOf(func(r *rand.Rand, _ int, _ int64) string { return "cus_" + draw(r, Hexadecimal, 24) }, false))
	if got, want := form.Matches("k"), "(k ~ '^cus_[0-9a-f]*$' AND length(k) = 28)"; got != want {
		t.Errorf("Matches = %s, want %s", got, want)
	}
}

func TestCreationTimesRevealTheLayoutOfASnowflake(t *testing.T) {
	t.Parallel()
	const epoch = 1314220021721
	clock := Infer(sampleOf(func(r *rand.Rand, _ int, ms int64) string {
		return fmt.Sprint((ms-epoch)<<23 + r.Int64N(1<<23))
	}, true)).Clock
	if clock == nil || clock.Bits != 23 || math.Abs(clock.Epoch-epoch/1000.0) > 0.01 {
		t.Errorf("clock = %+v, want 23 bits and the epoch %d", clock, epoch)
	}
}

func TestSnowflakeKeepsItsShard(t *testing.T) {
	t.Parallel()
	clock := Infer(sampleOf(func(r *rand.Rand, _ int, ms int64) string {
		return fmt.Sprint((ms-1314220021721)<<23 + 5<<10 + r.Int64N(1<<10))
	}, true)).Clock
	if clock == nil || clock.Node != 5<<10 || clock.Counters != 1<<10 {
		t.Errorf("clock = %+v, want the shard 5 above a counter of 10 bits", clock)
	}
}
