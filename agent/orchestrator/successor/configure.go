package successor

import (
	"bytes"
	"context"
	"maps"
	"slices"

	"foreshadow/agent/postgres"

	"github.com/jackc/pgx/v5"
)

const settingsHeader = "# As on the primary when this was written. Foreshadow keeps it so until this server takes over.\n"

// configure copies the primary's current settings, authentication files and certificates to a successor, and reports
// whether anything changed. Some settings take effect only after a restart.
func (k *Keeper) configure(ctx context.Context, conn *pgx.Conn, s *successor) (changed bool, err error) {
	c := s.record.Config
	p, err := k.readPrimary(ctx, conn, c.Burden.Slot)
	if err != nil {
		return false, err
	}
	if err := p.refuseTablespaces(); err != nil {
		return false, err
	}
	primary, err := k.readSettings(ctx)
	if err != nil {
		return false, err
	}
	settings := k.settings(c, primary)
	unknown, err := k.unknownSettings(ctx, s.control, settings)
	if err != nil {
		return false, err
	}
	maps.DeleteFunc(settings, func(name, _ string) bool { return slices.Contains(unknown, name) })
	files, err := k.tlsFiles(ctx, conn, p, s.control, settings)
	if err != nil {
		return false, err
	}
	logins, err := k.authFiles(ctx, conn, p, s.control)
	if err != nil {
		return false, err
	}
	text, err := postgres.FormatSettings(settings)
	if err != nil {
		return false, err
	}
	maps.Copy(files, logins)
	files["postgresql.conf"] = []byte(settingsHeader + text)
	files[k.passwordFile(c.Name)] = k.password()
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
