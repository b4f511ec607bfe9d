package migrations

import (
	"errors"
	"fmt"
	"strings"

	"foreshadow/sql/sqlerr"
)

// SyntaxError is an error at a known line of a migration. Its message names that line too.
type SyntaxError struct {
	Place Place
	cause *sqlerr.Error
}

func (e *SyntaxError) Error() string { return e.cause.Error() }

func (e *SyntaxError) Unwrap() error { return e.cause }

// CheckSyntax calls parse for each query, and returns its first error with the file's name and the line number. It
// accepts queries that are empty or unsupported, because the agent judges the whole script.
func (p *Plan) CheckSyntax(parse func(script string) error) error {
	for _, u := range p.units {
		for i, query := range u.queries {
			err := parse(query)
			if err == nil || sqlerr.Code(err) == sqlerr.FeatureNotSupported {
				continue
			}

			e, ok := errors.AsType[*sqlerr.Error](err)
			if !ok {
				return fmt.Errorf("%s: %w", u.source.path, err)
			}
			if e.Position == 0 {
				return sqlerr.New(e.Code, "%s: %s", u.source.path, e.Message).WithHint("%s", e.Hint)
			}
			characters := []rune(query)
			line := u.lineOf(i, len(string(characters[:min(e.Position-1, len(characters))])))
			cause := sqlerr.New(e.Code, "%s:%d: %s", u.source.path, line, e.Message).WithHint("%s", e.Hint)
			return &SyntaxError{Place: Place{u.source.path, line}, cause: cause}
		}
	}
	return nil
}

// place returns the file and the line of a byte offset in a query.
func (u unit) place(query, offset int) string {
	return fmt.Sprintf("%s:%d", u.source.path, u.lineOf(query, offset))
}

// lineOf returns the line number of a byte offset in a query. Tools drop lines and replace placeholders, so the lines of the
// queries are searched in the file, in their order.
func (u unit) lineOf(query, offset int) int {
	text := u.queries[query]
	if end := strings.IndexByte(text[offset:], '\n'); end >= 0 {
		text = text[:offset+end]
	}
	sent := strings.Split(strings.Join(append(u.queries[:query:query], text), "\n"), "\n")

	source, _ := decodeText(u.source.path, u.source.content) // it was read before
	lines := strings.Split(source, "\n")
	current := u.line
	for _, wanted := range sent {
		wanted = strings.TrimSpace(wanted)
		for i := current; i < len(lines) && wanted != ""; i++ {
			if _, after, found := strings.Cut(lines[i], wanted); found || strings.Contains(lines[i], "${") {
				lines[i] = after // the next query may begin in the same line
				current = i
				break
			}
		}
	}
	return current + 1
}
