package terminal

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"
)

// Prompter prompts on a terminal. If Silent is set, it takes the defaults without prompting.
type Prompter struct {
	In     *bufio.Reader
	Out    io.Writer
	Silent bool
	Secret func() ([]byte, error) // reads a line without echo
	reset  func()                 // restores echo
}

// ErrNoTerminal means that a prompt is needed but cannot be shown.
var ErrNoTerminal = errors.New("standard input is not a terminal: use --yes to accept the defaults, or --dry-run to show them")

// NewPrompter fails if standard input is not a terminal, unless silent is set.
func NewPrompter(t Streams, silent bool) (*Prompter, error) {
	a := &Prompter{In: bufio.NewReader(t.In), Out: t.Err, Silent: silent}
	file, ok := t.In.(*os.File)
	if silent {
		return a, nil
	}
	if !ok || !term.IsTerminal(int(file.Fd())) {
		return nil, ErrNoTerminal
	}
	a.Secret = func() ([]byte, error) { return term.ReadPassword(int(file.Fd())) }
	if state, err := term.GetState(int(file.Fd())); err == nil {
		a.reset = func() { _ = term.Restore(int(file.Fd()), state) }
	}
	return a, nil
}

// Line prompts for text. An empty answer selects the default or, without one, repeats the prompt.
func (a *Prompter) Line(ctx context.Context, question, usual string) (string, error) {
	if usual != "" {
		question += " [" + usual + "]"
	}
	if a.Silent && usual == "" {
		return "", fmt.Errorf("not given: %s", question)
	} else if a.Silent {
		return usual, nil
	}
	for {
		answer, err := a.answer(ctx, question+": ", func() (string, error) {
			text, err := a.In.ReadString('\n')
			return strings.TrimSpace(text), err
		})
		answer = cmp.Or(answer, usual)
		if answer != "" || err != nil {
			return answer, err
		}
	}
}

// Confirm returns ErrCancelled unless the user answers yes.
func (a *Prompter) Confirm(ctx context.Context, question string) error {
	answer, err := a.Line(ctx, question, "yes")
	if err == nil && !strings.HasPrefix("yes", strings.ToLower(answer)) {
		return ErrCancelled
	}
	return err
}

// AskExplicitYes asks a question whose default is no. The answer may come from a pipe, and is then echoed.
func AskExplicitYes(ctx context.Context, t Streams, question string) bool {
	ask := &Prompter{In: bufio.NewReader(t.In), Out: t.Err}
	answer, err := ask.Line(ctx, question, "no")
	if !IsTerminal(t.In) {
		fmt.Fprintln(t.Err, answer)
	}
	return err == nil && strings.HasPrefix("yes", strings.ToLower(answer))
}

// Password prompts without echo. The answer may be empty.
func (a *Prompter) Password(ctx context.Context, question string) (string, error) {
	if a.Silent {
		return "", nil
	}
	defer fmt.Fprintln(a.Out)
	return a.answer(ctx, question+": ", func() (string, error) {
		text, err := a.Secret()
		return string(text), err
	})
}

// ChoosePassword prompts until the same password is typed twice, or the first answer is empty.
func (a *Prompter) ChoosePassword(ctx context.Context, question string) (string, error) {
	for {
		first, err := a.Password(ctx, question)
		if err != nil || first == "" {
			return "", err
		}

		second, err := a.Password(ctx, "Enter it again")
		if err != nil || first == second {
			return second, err
		}
		fmt.Fprintln(a.Out, "The two passwords differ.")
	}
}

// answer waits for input or for ctx to be canceled.
func (a *Prompter) answer(ctx context.Context, question string, read func() (string, error)) (string, error) {
	fmt.Fprint(a.Out, question)
	type result struct {
		text string
		err  error
	}
	done := make(chan result, 1)
	go func() {
		text, err := read()
		done <- result{text, err}
	}()
	select {
	case <-ctx.Done():
		if a.reset != nil {
			a.reset()
		}
		return "", ErrCancelled
	case r := <-done:
		if r.err != nil && r.text == "" {
			return "", ErrCancelled // end of input (Ctrl-D)
		}
		return r.text, nil
	}
}

// ErrCancelled means that the user declined or interrupted a prompt.
var ErrCancelled = errors.New("cancelled; nothing was changed")
