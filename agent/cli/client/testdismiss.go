package client

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"strings"

	"foreshadow/agent/rehearsal/dismiss"
	"foreshadow/cluster/textfile"
	"foreshadow/sql/sqlerr"
)

// withDismissed returns the test's parameters, including the statements that the team's file dismisses.
func (c testCommand) withDismissed() (map[string]string, error) {
	path := cmp.Or(c.DismissFile, dismiss.File)
	text, err := textfile.Read(path)
	if c.DismissFile == "" && errors.Is(err, fs.ErrNotExist) {
		return c.With, nil
	}
	if err != nil {
		return nil, err
	}

	ids, err := dismiss.Parse(string(text))
	if err != nil {
		e := sqlerr.From(err)
		return nil, sqlerr.New(e.Code, "%s: %s", path, e.Message).WithHint("%s", e.Hint)
	}
	with := map[string]string{}
	maps.Copy(with, c.With)
	with["dismiss"] = strings.Join(append(ids, with["dismiss"]), " ")
	return with, nil
}
