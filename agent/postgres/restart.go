package postgres

import (
	"cmp"
	"context"
	"regexp"
	"strings"
)

// StartAgain starts a stopped server with its last options. The server's standard error goes to the file log.
func (c *Control) StartAgain(ctx context.Context, log string) error {
	if err := closeFilesOnExec(); err != nil {
		return err
	}
	restrictPermissions(c.dir)
	return c.ctl(ctx, "start", "--log="+log, "--options="+c.options())
}

// options returns the options of the server's last start, quoted for pg_ctl. They may name a configuration file outside
// the data directory, as on Debian. `pg_ctl restart` would reuse them too, but would first stop any process that has
// reused the PID in a stale postmaster.pid.
func (c *Control) options() string {
	text, _ := c.ReadFile("postmaster.opts") // missing before the first start
	_, options, _ := strings.Cut(strings.TrimSpace(string(text)), " ")
	return dataDirOption.ReplaceAllString(options, "")
}

// dataDirOption matches -D, which may still name the directory that this one was copied from.
var dataDirOption = regexp.MustCompile(`"-D" "[^"]*"`)

// Status returns the server's status (starting, ready, standby or stopping), or "" if it is not running.
func (c *Control) Status() string {
	if !c.Running() {
		return ""
	}
	_, _, status := readLock(c.dir)
	return cmp.Or(status, "starting")
}
