package config

import (
	"fmt"
	"strings"
	"time"
)

// ParseKeep parses a retention limit: an age such as 30d, a size such as 10GB, both as 30d+10GB, or all (the same as
// ""). A zero result means unlimited.
func ParseKeep(text string) (age time.Duration, bytes int64, err error) {
	if text == "" || strings.EqualFold(text, "all") {
		return 0, 0, nil
	}
	for part := range strings.SplitSeq(text, "+") {
		part = strings.TrimSpace(part)
		if d, err := parseDuration(part); err == nil && d > 0 {
			age = d
			continue
		}
		if bytes, err = ParseSize(part); err != nil || bytes == 0 || capitalM.MatchString(part) {
			return 0, 0, fmt.Errorf("%q is neither an age such as 30d nor a size such as 10GB, nor both as 30d+10GB, nor all",
				text)
		}
		if n, ok := withoutUnit(part); ok && n < 1e6 {
			return 0, 0, fmt.Errorf("%[1]s without a unit means %[1]s bytes; did you mean %[1]sd (days) or %[1]sGB?", part)
		}
	}
	return age, bytes, nil
}
