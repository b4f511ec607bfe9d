package terminal

import (
	"bytes"
	"testing"
)

func TestSanitizeRemovesControlCharacters(t *testing.T) {
	t.Parallel()
	if got := Sanitize("a\x1b[2J\n\u202eb  c", 8); got != "a [2J b…" {
		t.Errorf("sanitized text = %q, want %q", got, "a [2J b…")
	}
}

func TestMistypedNewPasswordIsAskedAgain(t *testing.T) {
	t.Parallel()
	typed := bytes.NewBufferString("abccdd")
	ask := Prompter{Out: &bytes.Buffer{}, Secret: func() ([]byte, error) { return typed.Next(1), nil }}
	if got, err := ask.ChoosePassword(t.Context(), "Password"); got != "c" || err != nil {
		t.Errorf("password = %q, %v; want c, the first that is typed twice", got, err)
	}
}
