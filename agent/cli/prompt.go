package cli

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

// prompter prompts on a terminal. If silent is set, it takes the defaults without prompting.
type prompter struct {
	in     *bufio.Reader
	out    io.Writer
	silent bool
	secret func() ([]byte, error) // reads a line without echo
	reset  func()                 // restores echo
}

var errNoTerminal = errors.New("standard input is not a terminal: use --yes to accept the defaults, or --dry-run to show them")

// newPrompter fails if standard input is not a terminal, unless silent is set.
func newPrompter(t terminal, silent bool) (*prompter, error) {
	a := &prompter{in: bufio.NewReader(t.in), out: t.err, silent: silent, reset: func() {}}
	file, ok := t.in.(*os.File)
	if silent {
		return a, nil
	}
	if !ok || !term.IsTerminal(int(file.Fd())) {
		return nil, errNoTerminal
	}
	a.secret = func() ([]byte, error) { return term.ReadPassword(int(file.Fd())) }
	if state, err := term.GetState(int(file.Fd())); err == nil {
		a.reset = func() { _ = term.Restore(int(file.Fd()), state) }
	}
	return a, nil
}

// line prompts for text. An empty answer selects the default or, without one, repeats the prompt.
func (a *prompter) line(ctx context.Context, question, usual string) (string, error) {
	if usual != "" {
		question += " [" + usual + "]"
	}
	if a.silent && usual == "" {
		return "", fmt.Errorf("not given: %s", question)
	} else if a.silent {
		return usual, nil
	}
	for {
		answer, err := a.answer(ctx, question+": ", func() (string, error) {
			text, err := a.in.ReadString('\n')
			return strings.TrimSpace(text), err
		})
		answer = cmp.Or(answer, usual)
		if answer != "" || err != nil {
			return answer, err
		}
	}
}

// confirm returns errCancelled unless the user answers yes.
func (a *prompter) confirm(ctx context.Context, question string) error {
	answer, err := a.line(ctx, question, "yes")
	if err == nil && !strings.HasPrefix("yes", strings.ToLower(answer)) {
		return errCancelled
	}
	return err
}

// askExplicitYes asks a question whose default is no. The answer may come from a pipe, and is then echoed.
func askExplicitYes(ctx context.Context, t terminal, question string) bool {
	ask := &prompter{in: bufio.NewReader(t.in), out: t.err, reset: func() {}}
	answer, err := ask.line(ctx, question, "no")
	if !isTerminal(t.in) {
		fmt.Fprintln(t.err, answer)
	}
	return err == nil && strings.HasPrefix("yes", strings.ToLower(answer))
}

// password prompts without echo. The answer may be empty.
func (a *prompter) password(ctx context.Context, question string) (string, error) {
	if a.silent {
		return "", nil
	}
	defer fmt.Fprintln(a.out)
	return a.answer(ctx, question+": ", func() (string, error) {
		text, err := a.secret()
		return string(text), err
	})
}

// choosePassword prompts until the same password is typed twice, or the first answer is empty.
func (a *prompter) choosePassword(ctx context.Context, question string) (string, error) {
	for {
		first, err := a.password(ctx, question)
		if err != nil || first == "" {
			return "", err
		}

		second, err := a.password(ctx, "Enter it again")
		if err != nil || first == second {
			return second, err
		}
		fmt.Fprintln(a.out, "The two passwords differ.")
	}
}

// answer waits for input or for ctx to be canceled.
func (a *prompter) answer(ctx context.Context, question string, read func() (string, error)) (string, error) {
	fmt.Fprint(a.out, question)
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
		a.reset()
		return "", errCancelled
	case r := <-done:
		if r.err != nil && r.text == "" {
			return "", errCancelled // end of input (Ctrl-D)
		}
		return r.text, nil
	}
}

var errCancelled = errors.New("cancelled; nothing was changed")
