package server

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"foreshadow/agent/cli/help"
	"foreshadow/agent/cli/terminal"
	"foreshadow/agent/config"
	"foreshadow/cluster/state"
	"foreshadow/cluster/textfile"
	"foreshadow/pgwire/auth"
	"foreshadow/sql/sqlerr"
)

type passwdCommand struct {
	Login   string  `arg:"" help:"Login name of the person or tool."`
	File    string  `help:"Users file." default:"users" placeholder:"FILE"`
	Account *string `help:"Account for which this login approves. Omit it for reader logins."`
	Person  *string `help:"Person who uses the login. Defaults to the login name."`
	Role    *string `help:"Role on the primary whose privileges the login has. Defaults to the login name."`
	Access  *string `help:"What a login without an account may do: read rows (read, the default), only run tests (test), or also read the copies that it tests (copies)." placeholder:"read|test|copies"`

	Certificate *string `help:"Name required in the client's certificate, in addition to the password." placeholder:"NAME"`
}

func (passwdCommand) Help() string { return help.Text("passwd") }

// Names allowed in a users file. Letters of any script are accepted.
var (
	plainWord  = regexp.MustCompile(`^[\pL\pM\pN_.@-]*$`)
	personName = regexp.MustCompile(`^[\pL\pM\pN_.@'’ -]*$`)
)

// Run adds or replaces the login's entry.
func (c passwdCommand) Run(ctx context.Context, t terminal.Streams) error {
	if c.Person != nil && !personName.MatchString(*c.Person) {
		return sqlerr.New(sqlerr.InvalidName, "%q is not the name of a person", *c.Person)
	}
	for _, word := range []*string{&c.Login, c.Account, c.Role, c.Certificate} {
		if word != nil && !plainWord.MatchString(*word) {
			return sqlerr.New(sqlerr.InvalidName, "%q may hold only letters, digits and _ . @ -", *word)
		}
	}

	password, err := askPassword(ctx, t)
	if err != nil {
		return err
	}
	if password == "" {
		return errors.New("the password is empty")
	}

	_, statErr := os.Stat(c.File)
	err = changeUser(c.File, c.Login, func(u *config.User) {
		u.Verifier = auth.Verifier(password)
		for _, f := range []struct{ to, given *string }{{&u.Account, c.Account}, {&u.Person, c.Person}, {&u.Role, c.Role},
			{&u.Access, c.Access}, {&u.Certificate, c.Certificate}} {
			if f.given != nil {
				*f.to = *f.given
			}
		}
	})
	if err == nil && errors.Is(statErr, os.ErrNotExist) {
		fmt.Fprintf(t.Err, "Created the users file %s. To change the logins of an existing agent, give its users-file with --file.\n", c.File)
	}
	return err
}

// askPassword prompts twice on a terminal, and otherwise reads one line.
func askPassword(ctx context.Context, t terminal.Streams) (string, error) {
	p, err := terminal.NewPrompter(t, false)
	if errors.Is(err, terminal.ErrNoTerminal) {
		line, err := bufio.NewReader(t.In).ReadString('\n')
		if err != nil && !errors.Is(err, io.EOF) {
			return "", fmt.Errorf("read password: %w", err)
		}
		return trimLine(line), nil
	}
	first, err := p.Password(ctx, "Enter new password")
	if err != nil {
		return "", err
	}
	second, err := p.Password(ctx, "Enter it again")
	if err == nil && first != second {
		err = errors.New("the two passwords differ")
	}
	return first, err
}

// changeUser changes or adds a login's entry in the users file. An existing file keeps its owner. If root creates the
// file, it is owned by the service account.
func changeUser(name, login string, change func(*config.User)) error {
	text, err := textfile.Read(name)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("read users file: %w", err)
	}
	users, err := config.ReadUsers(strings.NewReader(string(text)))
	if err != nil {
		return err
	}

	user := config.User{Member: state.Member{Login: login}}
	if i := slices.IndexFunc(users, func(u config.User) bool { return u.Login == login }); i >= 0 {
		user = users[i]
		users = slices.Delete(users, i, i+1)
	}
	change(&user)
	user.Person = cmp.Or(user.Person, user.Login)
	if err := errors.Join(user.CheckAccess(), config.CheckPeople(append(users, user))); err != nil {
		return err
	}

	var lines []string
	replaced := false
	for line := range strings.Lines(string(text)) {
		if f := strings.Fields(line); len(f) > 0 && f[0] == user.Login {
			line, replaced = config.UserLine(user)+"\n", true
		}
		lines = append(lines, strings.TrimRight(line, "\n"))
	}
	if !replaced {
		lines = append(lines, config.UserLine(user))
	}
	return (&files{account: accountOf(serviceAccount)}).replace(name, strings.Join(lines, "\n")+"\n")
}
