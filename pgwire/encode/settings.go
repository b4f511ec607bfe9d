package encode

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // for hosts without a time zone database

	"foreshadow/sql/sqlerr"
)

const styleISO = ""

// dayLayouts holds the start of a date, up to the year, in the other styles: with the month first and the day first.
var dayLayouts = map[string][2]string{
	"SQL": {"01/02/", "02/01/"}, "GERMAN": {"02.01.", "02.01."}, "POSTGRES": {"01-02-", "02-01-"},
}

// Settings holds the session parameters that affect text output.
type Settings struct {
	Location *time.Location
	style    string // styleISO or a key of dayLayouts
	order    int    // 1 if the day precedes the month, otherwise 0
	interval string // IntervalStyle in lower case
	// Before PostgreSQL 17, the smallest and largest intervals are ordinary values.
	finiteIntervals bool
}

// ParseSettings reads TimeZone, DateStyle and IntervalStyle from a session's reported parameters. Missing ones get
// PostgreSQL's defaults, and UTC. An unknown value is an error, since guessing could display wrong times.
func ParseSettings(status map[string]string) (*Settings, error) {
	s := &Settings{Location: time.UTC, interval: strings.ToLower(status["IntervalStyle"])}
	var major int
	if _, err := fmt.Sscanf(status["server_version"], "%d", &major); err == nil {
		s.finiteIntervals = major < 17
	}
	if name := status["TimeZone"]; name != "" {
		loc, err := location(name)
		if err != nil {
			return nil, err
		}
		s.Location = loc
	}

	for word := range strings.SplitSeq(strings.ToUpper(status["DateStyle"]), ",") {
		switch word = strings.TrimSpace(word); word {
		case "", "ISO", "MDY", "YMD":
		case "DMY":
			s.order = 1
		case "SQL", "GERMAN", "POSTGRES":
			s.style = word
		default:
			return nil, sqlerr.New(sqlerr.InvalidParameterValue, "unknown DateStyle %q", status["DateStyle"])
		}
	}

	if !slices.Contains([]string{"", "postgres", "postgres_verbose", "sql_standard", "iso_8601"}, s.interval) {
		return nil, sqlerr.New(sqlerr.InvalidParameterValue, "unknown IntervalStyle %q", status["IntervalStyle"])
	}
	return s, nil
}

// location resolves a zone database name or a fixed offset.
func location(name string) (*time.Location, error) {
	if name != "Local" {
		if loc, err := time.LoadLocation(name); err == nil {
			return loc, nil
		}
	}
	if east, ok := FixedZone(name); ok {
		return time.FixedZone(strings.Trim(posixZone.FindStringSubmatch(name)[1], "<>"), east), nil
	}
	return nil, sqlerr.New(sqlerr.InvalidParameterValue, "time zone %q is not known to this server", name).
		WithHint("Choose a zone by its full name, such as Europe/Berlin, or UTC.")
}

var posixZone = regexp.MustCompile(`^(<[^>]+>|[A-Za-z]*)([+-]?)(\d{1,3})(?::(\d\d?))?(?::(\d\d?))?$`)

// FixedZone returns the seconds east of UTC of a POSIX zone without daylight saving time, such as GMT-02:00 or <+03>-03
// (POSIX offsets count westward). ok is false for any other name, and for names in the zone database.
func FixedZone(name string) (east int, ok bool) {
	m := posixZone.FindStringSubmatch(name)
	if m == nil {
		return 0, false
	}
	if _, err := time.LoadLocation(name); err == nil {
		return 0, false
	}
	for i, unit := range []int{3600, 60, 1} {
		n, _ := strconv.Atoi(m[3+i]) // digits or empty
		east -= n * unit
	}
	if m[2] == "-" {
		east = -east
	}
	return east, true
}

// zone caches the period in which the last looked-up offset is valid.
type zone struct {
	loc    *time.Location
	lo, hi int64 // Unix seconds: lo <= t < hi
	offset int
	abbrev string
}

// at returns the offset east of UTC and the abbreviation at a Unix time.
func (z *zone) at(unix int64) (int, string) {
	if unix >= z.lo && unix < z.hi {
		return z.offset, z.abbrev
	}
	t := time.Unix(unix, 0).In(z.loc)
	z.abbrev, z.offset = t.Zone()
	start, end := t.ZoneBounds()
	z.lo, z.hi = unix, 1<<62
	if !start.IsZero() {
		z.lo = start.Unix()
	}
	if !end.IsZero() {
		z.hi = end.Unix()
	}
	return z.offset, z.abbrev
}
