package csvfile

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Patterns that reveal a file's number and date formats, and patterns that are ambiguous.
var (
	spaces          = strings.NewReplacer(" ", "", "\u00a0", "", "\u202f", "", "\u2009", "", "'", "", "’", "", "−", "-")
	grouped         = regexp.MustCompile(`^[-+−]?\d{1,3}([ \x{a0}\x{202f}\x{2009}'’]\d{3})+([.,]\d+)?$`)
	withComma       = regexp.MustCompile(`^[-+]?(\d{1,3}(\.\d{3})+,\d+|\d{1,3}(\.\d{3}){2,}|(\d*,(\d{1,2}|\d{4,})|\d{4,},\d{3}|0,\d+)([eE][-+]?\d+)?)$`)
	withPoint       = regexp.MustCompile(`^[-+]?(\d{1,3}(,\d{3})+\.\d+|\d{1,3}(,\d{3}){2,}|(\d*\.(\d{1,2}|\d{4,})|\d{4,}\.\d{3}|0\.\d+)([eE][-+]?\d+)?)$`)
	ambiguousNumber = regexp.MustCompile(`^[-+]?[1-9]\d{0,2}[.,]\d{3}$`)
	slashed         = regexp.MustCompile(`^(\d{1,2})[/-](\d{1,2})[/-](\d{4}|\d{2})\b`)
	named           = regexp.MustCompile(`:\d\d(\.\d+)? ?([AP]M )?[A-Z][A-Za-z/_]{2,}$`)
	compact         = regexp.MustCompile(`^(19|20)\d\d(0[1-9]|1[0-2])(0[1-9]|[12]\d|3[01])$`)
	datelike        = regexp.MustCompile(`^((19|20)\d\d([-/.]\d\d?\b|[- ]?[WQ]\d|[01]\d[0-3]\d$)|\d\d?[-/.]\d\d?[-/.]\d\d)`)
	commaSigns      = strings.NewReplacer(".", "", ",", ".")
	pointSigns      = strings.NewReplacer(",", "")
)

// learn detects the file's number and date formats. In a comma-separated file, an ambiguous point is taken as a decimal
// point.
func (t *Table) learn(f Format, sample []byte, separator rune, above int) {
	t.comma, t.decimalKnown = f.Decimal == "comma", f.Decimal == "comma" || f.Decimal == "point"
	t.month, t.ordered = f.Dates == "mdy", f.Dates == "mdy" || f.Dates == "dmy"
	for i, row := range sampleRows(sample, separator) {
		if t.decimalKnown && t.ordered {
			return
		}
		for k := 0; i > above && k < len(row); k++ {
			t.learnFrom(strings.TrimSpace(row[k]), separator)
		}
	}
}

func (t *Table) learnFrom(cell string, separator rune) {
	if !t.decimalKnown && strings.ContainsAny(cell, ".,") {
		plain := cell
		if grouped.MatchString(cell) {
			plain = spaces.Replace(cell)
		}
		switch {
		case withComma.MatchString(plain):
			t.comma, t.decimalKnown = true, true
		case withPoint.MatchString(plain), separator == ',' && ambiguousNumber.MatchString(plain) && strings.Contains(plain, "."):
			t.decimalKnown = true
		}
	}
	if t.ordered || len(cell) < 6 || !strings.ContainsAny(cell[1:3], "/-") {
		return
	}
	if m := slashed.FindStringSubmatch(cell); m != nil {
		first, _ := strconv.Atoi(m[1])
		second, _ := strconv.Atoi(m[2])
		t.month, t.ordered = first <= 12 && second > 12, first > 12 || second > 12
	}
}

// Number parses a cell. An empty cell, NA, NaN and null yield NaN.
func (t *Table) Number(cell string) (float64, error) {
	cell = strings.TrimSpace(cell)
	switch strings.ToLower(cell) {
	case "", "na", "nan", "null", "n/a", "-":
		return math.NaN(), nil
	}
	if v, err := strconv.ParseFloat(cell, 64); err == nil && !t.comma && (t.decimalKnown || !strings.Contains(cell, ".")) &&
		!math.IsInf(v, 0) {
		return v, nil
	}

	text := cell
	if grouped.MatchString(cell) || strings.HasPrefix(cell, "−") {
		text = spaces.Replace(cell)
	}
	if !t.decimalKnown && ambiguousNumber.MatchString(text) && text == cell {
		return 0, fmt.Errorf("%q can be read in two ways; use --decimal point or --decimal comma to specify the sign "+
			"before the decimals", cell)
	}

	switch {
	case t.comma && !withPoint.MatchString(text):
		text = commaSigns.Replace(text)
	case !t.comma && !withComma.MatchString(text):
		text = pointSigns.Replace(text)
	}

	v, err := strconv.ParseFloat(text, 64)
	if err != nil || math.IsInf(v, 0) || strings.ContainsAny(text, "xX_") {
		return 0, fmt.Errorf("%q is not a number", cell)
	}
	return v, nil
}

// Layouts for the date, the time of day and the zone. The default zone is UTC.
var (
	dates = []string{"2006-1-2", "2006/1/2", "2006.1.2", "2.1.2006", "2.1.06", "2-Jan-2006", "2 Jan 2006",
		"2 January 2006", "Jan 2, 2006", "January 2, 2006", "2-Jan-06", "2006-01", "Jan 2006"}
	clocks = []string{"", " 15:04:05", " 15:04", " 3:04:05 PM", " 3:04 PM"}
	zones  = []string{"", "Z07:00", "Z0700", "Z07", " Z07:00", " -0700", " -07", " UTC", " GMT"}
	byDay  = []string{"2/1/2006", "2-1-2006", "2/1/06", "2-1-06"}
	byMon  = []string{"1/2/2006", "1-2-2006", "1/2/06", "1-2-06"}
)

// Spreadsheets store times as days since 1899-12-30. A file is assumed to do so if its first time, read that way, falls
// between 2000 and 2100. As Unix seconds, such values would all fall on January 1, 1970.
const (
	unixDay  = 25569
	firstDay = 36526
	lastDay  = 73051
)

// Time parses a date with an optional time of day, or a Unix time in seconds or milliseconds.
func (t *Table) Time(cell string) (time.Time, error) {
	cell = strings.TrimSpace(cell)
	text := strings.ReplaceAll(cell, "\u202f", " ")
	if len(text) > 10 && text[10] == 'T' {
		text = text[:10] + " " + text[11:]
	}
	if compact.MatchString(text) {
		return time.Parse("20060102", text)
	}

	if seconds, err := strconv.ParseFloat(text, 64); err == nil && math.Abs(seconds) < 1e14 {
		if !t.counted {
			t.counted, t.days = true, seconds >= firstDay && seconds < lastDay
		}
		switch {
		case t.days:
			seconds = math.Round((seconds - unixDay) * 86400)
		case math.Abs(seconds) >= 1e11:
			seconds /= 1000
		}
		whole, part := math.Modf(seconds)
		return time.Unix(int64(whole), int64(part*1e9)).UTC(), nil
	}
	if at, err := time.Parse(t.layout, text); err == nil && t.layout != "" {
		return at.UTC(), nil
	}

	forms := dates
	if m := slashed.FindStringSubmatch(text); m != nil {
		if !t.ordered && m[1] != m[2] {
			return time.Time{}, fmt.Errorf("%q can be read in two ways; use --dates dmy or --dates mdy",
				cell)
		}
		forms = byDay
		if t.month {
			forms = byMon
		}
	}

	for _, date := range forms {
		for _, clock := range clocks {
			for _, zone := range zones {
				if at, err := time.Parse(date+clock+zone, text); err == nil {
					t.layout = date + clock + zone
					return at.UTC(), nil
				}
			}
		}
	}

	if named.MatchString(text) {
		return time.Time{}, fmt.Errorf("%q names a time zone, which can be ambiguous; write the offset from UTC, such as "+
			"2026-01-31 15:04:05 -05:00", cell)
	}
	return time.Time{}, fmt.Errorf("%q is not a time such as 2026-01-31 15:04:05, a date or seconds since 1970", cell)
}
