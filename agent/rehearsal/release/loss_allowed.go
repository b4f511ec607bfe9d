package release

import (
	"regexp"
	"slices"
	"strings"

	"foreshadow/sql/lexer"
	"foreshadow/sql/parameter"
	"foreshadow/sql/quote"
)

var allowLossComment = regexp.MustCompile(`foreshadow:\s*allow-loss\s(.*)`)

// allowedLosses returns the tables and columns whose loss the comments of a text acknowledge.
func allowedLosses(sql string) (allowed []string) {
	for token := range lexer.Tokens(sql) {
		if token.Kind != lexer.Comment {
			continue
		}
		for _, match := range allowLossComment.FindAllStringSubmatch(sql[token.From:token.To], -1) {
			names, _ := leadingNames(match[1]) // a reason may follow
			allowed = append(allowed, names...)
		}
	}
	return allowed
}

func (l *commandLog) recordAllowedLosses(sql string) {
	for _, name := range allowedLosses(sql) {
		l.mu.Lock()
		if !slices.Contains(l.allowed, name) {
			l.allowed = append(l.allowed, name)
		}
		l.mu.Unlock()
	}
}

func readAllowLoss(o *releaseOptions, v string) error {
	names, complete := leadingNames(v)
	if !complete {
		return parameter.Invalid("allow_loss", v, "Give tables or columns, such as 'sessions, public.orders.note'.")
	}
	o.allowedLosses = names
	return nil
}

// leadingNames reads the list of qualified names with which a text begins, and reports whether that is the whole text.
func leadingNames(text string) (names []string, complete bool) {
	var parts []string
	for tokens := lexer.Scan(text + "\n,"); len(tokens) > 1 && tokens[0].Name(); tokens = tokens[2:] {
		parts = append(parts, quote.IdentIfNeeded(tokens[0].Value))
		if tokens[1].Is(".") {
			continue
		}

		names = append(names, strings.Join(parts, "."))
		parts = nil
		complete = len(tokens) == 2
		if !tokens[1].Is(",") {
			break
		}
	}
	return names, complete
}
