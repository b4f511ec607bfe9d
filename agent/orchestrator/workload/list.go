package workload

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

var rateText = regexp.MustCompile(`(?m)^[ \t]*([0-9]+(?:\.[0-9]+)?)[ \t]*/[ \t]*(s|min|h)[ \t]*:`)

// ParseStatements parses a list of statements with rates. Each begins on a new line and may span several lines:
//
//	5/s: SELECT * FROM orders WHERE id = $1
//	30/min: UPDATE products SET stock = stock - 1
//	        WHERE id = $1
func ParseStatements(text string) ([]Statement, error) {
	at := rateText.FindAllStringSubmatchIndex(text, -1)
	if len(at) == 0 || strings.TrimSpace(text[:at[0][0]]) != "" {
		return nil, errors.New("a list of statements has lines such as 5/s: SELECT * FROM orders WHERE id = $1")
	}
	var out []Statement
	for i, m := range at {
		end := len(text)
		if i+1 < len(at) {
			end = at[i+1][0]
		}
		rate, err := strconv.ParseFloat(text[m[2]:m[3]], 64)
		if err != nil {
			return nil, fmt.Errorf("read rate %d: %w", i+1, err)
		}
		sql := strings.TrimSpace(text[m[1]:end])
		if sql == "" {
			return nil, fmt.Errorf("rate %d has no statement", i+1)
		}
		seconds := map[string]float64{"s": 1, "min": 60, "h": 3600}[text[m[4]:m[5]]]
		out = append(out, Statement{Text: sql, Rate: rate / seconds})
	}
	return out, nil
}
