package risk

import (
	"regexp"
	"strings"

	"foreshadow/sql/lexer"
)

// OmittedReason explains why a script with an omitted step cannot be judged.
const OmittedReason = "the script leaves out a step that cannot be written as SQL; " +
	"test the migration tool itself with foreshadow test --instance NAME -- COMMAND"

// omissionMark matches the comment that a tool such as Django's sqlmigrate prints in place of a step written as code.
var omissionMark = regexp.MustCompile(`(?i)\bcannot be (written|expressed|represented) (as|in) SQL\b`)

// findOmission returns the first comment that marks an omitted step, or "".
func findOmission(sql string) string {
	for token := range lexer.Tokens(sql) {
		if text := sql[token.From:token.To]; token.Kind == lexer.Comment && omissionMark.MatchString(text) {
			return text
		}
	}
	return ""
}

// OmitsStep reports whether the script marks a step as not expressible in SQL.
func (s *Script) OmitsStep() bool { return s.omission != "" }

// OmissionExplains reports whether an error depends on rows that an omitted step might have changed.
func (s *Script) OmissionExplains(code string) bool {
	return s.OmitsStep() && IsDataError(code)
}

// IsDataError reports whether a SQLSTATE is a data exception or a constraint violation.
func IsDataError(code string) bool {
	return strings.HasPrefix(code, "22") || strings.HasPrefix(code, "23")
}

// markOmission marks all steps of an incomplete script, because any of them may hold its locks during the omitted step
// or depend on its result.
func (s *Script) markOmission(steps []Step) []Step {
	if !s.OmitsStep() {
		return steps
	}
	if len(steps) == 0 {
		steps = []Step{{Text: s.omission}}
	}

	for i := range steps {
		step := &steps[i]
		step.Incomplete = true
		if s.OmissionExplains(step.Code) {
			step.note("without the omitted step, it fails: " + step.Fails)
			step.Fails, step.Code = "", ""
		}
	}
	return steps
}
