package masking

import (
	"slices"
	"strings"

	"foreshadow/sql/lexer"
)

// clockWords are the functions, key words and special input values that yield the current time.
var clockWords = []string{"now", "current_date", "current_time", "current_timestamp", "localtime", "localtimestamp",
	"clock_timestamp", "statement_timestamp", "transaction_timestamp", "timeofday", "age", "today", "tomorrow", "yesterday"}

// ReadsClock reports whether a policy may depend on the current time, directly or through the code that it calls.
func ReadsClock(policy string, code map[string]string) bool {
	return searchCode(policy, code, map[string]bool{}, func(t lexer.Token) bool {
		return slices.Contains(clockWords, strings.ToLower(t.Value))
	})
}
