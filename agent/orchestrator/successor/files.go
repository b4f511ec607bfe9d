package successor

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"

	"foreshadow/agent/postgres"
	"foreshadow/sql/sqlerr"

	"github.com/jackc/pgx/v5"
)

// certificates are the settings that name files of TLS and Kerberos.
var certificates = []string{"ssl_cert_file", "ssl_key_file", "ssl_ca_file", "ssl_crl_file", "ssl_dh_params_file",
	"krb_server_keyfile"}

// outside returns a file's path when it does not lie in the primary's data directory.
func (p *primary) outside(path string) (string, bool) {
	if path == "" || !filepath.IsAbs(path) || strings.HasPrefix(path, p.dataDir+"/") {
		return "", false
	}
	return path, true
}

// read returns a file of the primary: from this host's disk where it runs here, or else as the primary sends it.
func (k *Keeper) read(ctx context.Context, conn *pgx.Conn, p primary, path string) ([]byte, error) {
	text, err := p.readFile(ctx, path)
	if err == nil {
		return text, nil
	}
	if err := conn.QueryRow(ctx, "SELECT pg_read_binary_file($1)", path).Scan(&text); err != nil {
		role := pgx.Identifier{k.role}.Sanitize()
		return nil, sqlerr.New(sqlerr.InsufficientPrivilege, "the agent may not read file %q of the primary", path).
			WithDetail("A successor needs it.").
			WithHint("On the primary, in database %s: GRANT pg_read_server_files TO %s; "+
				"GRANT EXECUTE ON FUNCTION pg_read_binary_file(text) TO %[2]s;",
				pgx.Identifier{conn.Config().Database}.Sanitize(), role)
	}
	return text, nil
}

// login lets the agent in to a successor by the name of its OS user, and nobody else. It comes before the lines of the primary.
const (
	loginMap  = "foreshadow"
	loginLine = "# The agent, known by its OS user.\nlocal all,replication %s peer map=" + loginMap + "\n"
)

// access has the files that say who may log in, by name: the primary's lines after the agent's own. What cannot be read
// of the primary is what the backup brought along.
func (k *Keeper) access(ctx context.Context, conn *pgx.Conn, p primary, control *postgres.Control) (map[string][]byte, error) {
	own := map[string]string{
		"pg_hba.conf":   fmt.Sprintf(loginLine, quote(k.role)),
		"pg_ident.conf": fmt.Sprintf("%s %s %s\n", loginMap, quote(k.me), quote(k.role)),
	}
	if os.Geteuid() == 0 { // the servers run as another user, and an old primary follows by the agent's role
		own["pg_ident.conf"] += fmt.Sprintf("%s %s %s\n", loginMap, quote(cmp.Or(k.opts.OSUser, "postgres")), quote(k.role))
	}
	out := map[string][]byte{}
	for name, path := range map[string]string{"pg_hba.conf": p.hbaFile, "pg_ident.conf": p.identFile} {
		text, err := k.read(ctx, conn, p, path)
		_, outside := p.outside(path)
		if err != nil && !outside {
			text, err = control.ReadFile(name)
		}
		if err == nil {
			err = refuseIncludes(path, text)
		}
		if err != nil {
			return nil, err
		}
		out[name] = []byte(own[name] + strings.TrimPrefix(string(text), own[name]))
	}
	return out, nil
}

// includes matches lines that read other files, which would have to come along too, and be renewed: who is removed from one
// of them on the primary must not get in here.
var includes = regexp.MustCompile(`(?m)^\s*(include(_if_exists|_dir)?\s|[^#\n]*(^|[\s,])@)`)

func refuseIncludes(path string, text []byte) error {
	if !includes.Match(text) {
		return nil
	}
	return sqlerr.New(sqlerr.FeatureNotSupported, "file %q of the primary includes others, which a successor cannot have yet", path).
		WithHint("Put their lines into it.")
}

// quote writes a word of pg_hba.conf so that it stands for itself.
func quote(word string) string { return `"` + strings.ReplaceAll(word, `"`, `""`) + `"` }

// secure makes settings name TLS files that the successor can read: the primary's own where both run here, so that a
// renewed certificate counts for both, or else copies in the data directory, which it returns by name. Files of the
// primary's data directory are always copied, since that one may be gone some day.
func (k *Keeper) secure(ctx context.Context, conn *pgx.Conn, p primary, control *postgres.Control, settings map[string]string) (
	map[string][]byte, error) {
	files := map[string][]byte{}
	for _, name := range certificates {
		file := cmp.Or(strings.TrimPrefix(settings[name], p.dataDir+"/"), usual[name])
		if delete(settings, name); file == "" {
			continue
		}
		settings[name] = file
		path, outside := p.outside(file)
		switch {
		case !outside:
			text, err := p.readFile(ctx, filepath.Join(p.dataDir, file))
			if err != nil { // the backup has brought it along
				continue
			}
			if strings.Contains(file, "/") { // the server's OS user could have made a link of the folder
				settings[name] = "foreshadow_" + name
			}
			files[settings[name]] = text
		case !p.here || !control.MayRead(ctx, path):
			text, err := k.read(ctx, conn, p, path)
			if err != nil {
				return nil, err
			}
			settings[name] = "foreshadow_" + name
			files[settings[name]] = text
		}
	}
	return files, nil
}

// usual are the files in the data directory that count where no setting names others.
var usual = map[string]string{"ssl_cert_file": "server.crt", "ssl_key_file": "server.key"}

// readFile reads a file of a primary on this host with the rights of its OS user, to whom its data directory belongs.
// Whoever may change its settings, or make links there, must not have root read for him.
func (p *primary) readFile(ctx context.Context, path string) ([]byte, error) {
	if !p.here {
		return nil, fs.ErrNotExist
	}
	name := ""
	if os.Geteuid() == 0 {
		st, err := os.Stat(p.dataDir)
		if err != nil {
			return nil, err
		}
		owner, err := user.LookupId(strconv.Itoa(int(st.Sys().(*syscall.Stat_t).Uid)))
		if err != nil {
			return nil, err
		}
		name = owner.Username
	}
	control, err := postgres.NewControl("/", p.dataDir, name)
	if err != nil {
		return nil, err
	}
	const longest = 64 << 20
	return control.Command(ctx, "head", "-c", strconv.Itoa(longest), path).Output()
}
