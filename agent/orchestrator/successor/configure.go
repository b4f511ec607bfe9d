package successor

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres"
)

const settingsHeader = "# As on the primary when this was written. Foreshadow keeps it so until this server takes over.\n"

// configurer writes the configuration files of successors.
type configurer struct {
	source                source
	host                  string // of Options.Listen
	port                  int
	agentUser, serverUser string        // OS users; serverUser is Options.OSUser
	dumpCache             time.Duration // pg_prewarm.autoprewarm_interval
	known                 sync.Map      // settings that this host's PostgreSQL recognizes
}

// configure copies the primary's current settings, authentication files and certificates to a successor, and reports
// whether anything changed. Some settings take effect only after a restart.
func (cf *configurer) configure(ctx context.Context, conn *pgx.Conn, s *successor) (changed bool, err error) {
	c := s.record.Config
	p, err := cf.source.readPrimary(ctx, conn, c.Burden.Slot)
	if err != nil {
		return false, err
	}
	if err := p.refuseTablespaces(); err != nil {
		return false, err
	}
	primary, err := cf.source.readSettings(ctx)
	if err != nil {
		return false, err
	}
	settings := cf.settings(s, primary)
	unknown, err := cf.unknownSettings(ctx, s.control, settings)
	if err != nil {
		return false, err
	}
	maps.DeleteFunc(settings, func(name, _ string) bool { return slices.Contains(unknown, name) })
	files, err := cf.source.tlsFiles(ctx, conn, p, s.control, settings)
	if err != nil {
		return false, err
	}
	logins, err := cf.authFiles(ctx, conn, p, s.control)
	if err != nil {
		return false, err
	}
	text, err := postgres.FormatSettings(settings)
	if err != nil {
		return false, err
	}
	maps.Copy(files, logins)
	files["postgresql.conf"] = []byte(settingsHeader + text)
	files[s.passwordFile()] = cf.source.password()
	for name, content := range files {
		other, err := writeIfChanged(s.control, name, content)
		if changed = changed || other; err != nil {
			return true, err
		}
	}
	return changed, nil
}

// writeIfChanged writes a server's file if its content differs, and reports whether it did.
func writeIfChanged(c *postgres.Control, name string, content []byte) (changed bool, err error) {
	if old, err := c.ReadFile(name); err == nil && bytes.Equal(old, content) {
		return false, nil
	}
	return true, c.WriteFile(name, content)
}
