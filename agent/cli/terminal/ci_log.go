package terminal

import (
	"bytes"
	"io"
	"sync"
	"unicode"
)

// EscapeCommands returns a writer whose output a CI system cannot take as commands. It breaks up these forms:
//
//   - :: at the beginning of a line (GitHub), with an empty comment, so that a cast in SQL remains valid;
//   - ##[ and ##name[ anywhere (GitHub, Azure Pipelines, TeamCity), with a space;
//   - an escape sequence after a carriage return (GitLab's sections), with a space.
func EscapeCommands(out io.Writer) io.Writer { return &commandEscaper{out: out, bracket: " ["} }

// EscapeCommandsInJSON is like EscapeCommands, but leaves the values of JSON strings unchanged.
func EscapeCommandsInJSON(out io.Writer) io.Writer {
	return &commandEscaper{out: out, bracket: `\u005b`}
}

// WithEscapedErr returns streams whose standard error passes through EscapeCommands, unless it is a terminal. A
// migration tool writes there, and may still ask GitHub to hide a secret, which would otherwise be printed.
func (t Streams) WithEscapedErr() Streams {
	if !IsTerminal(t.Err) {
		t.Err = &commandEscaper{out: t.Err, bracket: " [", allowsMask: true}
	}
	return t
}

// A commandEscaper holds back nothing, and also finds a command that is divided among several writes.
type commandEscaper struct {
	out        io.Writer
	bracket    string // replaces the bracket of a command
	allowsMask bool

	mu          sync.Mutex
	previous    byte
	lineHasText bool // bytes outside ASCII do not count, because they may be white space
	hashes      int  // the number of # since the last byte that is neither # nor a letter
}

func (e *commandEscaper) Write(text []byte) (int, error) {
	e.mu.Lock()
	defer e.mu.Unlock()

	escaped := make([]byte, 0, len(text))
	for i, c := range text {
		mayPrecedeColon := i+1 == len(text) || text[i+1] == ':'
		isMask := e.allowsMask && bytes.HasPrefix(text[i:], []byte("::add-mask::"))
		switch {
		case c == ':' && mayPrecedeColon && !e.lineHasText && !isMask:
			escaped = append(escaped, "/**/:"...)
		case c == '[' && e.hashes >= 2:
			escaped = append(escaped, e.bracket...)
		case c == '\x1b' && e.previous == '\r':
			escaped = append(escaped, ' ', c)
		default:
			escaped = append(escaped, c)
		}
		e.advance(c)
	}

	if _, err := e.out.Write(escaped); err != nil {
		return 0, err
	}
	return len(text), nil
}

func (e *commandEscaper) isWithinLine() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.previous != 0 && e.previous != '\n'
}

func (e *commandEscaper) advance(c byte) {
	e.previous = c
	if c == '\n' || c == '\r' {
		e.lineHasText = false
	} else if c > ' ' && c < unicode.MaxASCII {
		e.lineHasText = true
	}

	if c == '#' {
		e.hashes++
	} else if !unicode.IsLetter(rune(c)) {
		e.hashes = 0
	}
}
