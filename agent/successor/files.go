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
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"

	"github.com/jackc/pgx/v5"
)

var certificates = []string{"ssl_cert_file", "ssl_key_file", "ssl_ca_file", "ssl_crl_file", "ssl_dh_params_file",
	"krb_server_keyfile"}

// outside returns path if it is outside the primary's data directory.
func (p *primary) outside(path string) (string, bool) {
	if path == "" || !filepath.IsAbs(path) || strings.HasPrefix(path, p.dataDir+"/") {
		return "", false
	}
	return path, true
}

// read returns a file of the primary, from the local disk if possible and otherwise through SQL.
func (src source) read(ctx context.Context, conn *pgx.Conn, p primary, path string) ([]byte, error) {
	text, err := p.readFile(ctx, path)
	if err == nil {
		return text, nil
	}
	if err := conn.QueryRow(ctx, "SELECT pg_read_binary_file($1)", path).Scan(&text); err != nil {
		role := quote.Ident(src.role)
		return nil, sqlerr.New(sqlerr.InsufficientPrivilege, "the agent may not read file %q of the primary", path).
			WithDetail("A successor needs it.").
			WithHint("On the primary, in database %s: GRANT pg_read_server_files TO %s; "+
				"GRANT EXECUTE ON FUNCTION pg_read_binary_file(text) TO %[2]s;",
				quote.Ident(conn.Config().Database), role)
	}
	return text, nil
}

// These lines admit only the agent's OS user, by peer authentication. They precede the primary's lines.
const (
	loginMap  = "foreshadow"
	loginLine = "# The agent, known by its OS user.\nlocal all,replication %s peer map=" + loginMap + "\n"
)

// authFiles returns pg_hba.conf and pg_ident.conf by name, with the agent's lines followed by the primary's. If a file
// cannot be read from the primary, the copy from the base backup is used.
func (cf *configurer) authFiles(ctx context.Context, conn *pgx.Conn, p primary, control *postgres.Control) (map[string][]byte, error) {
	own := map[string]string{
		"pg_hba.conf":   fmt.Sprintf(loginLine, hbaToken(cf.source.role)),
		"pg_ident.conf": fmt.Sprintf("%s %s %s\n", loginMap, hbaToken(cf.agentUser), hbaToken(cf.source.role)),
	}
	if os.Geteuid() == 0 { // the servers run as another OS user, and a former primary replicates as the agent's role
		own["pg_ident.conf"] += fmt.Sprintf("%s %s %s\n", loginMap, hbaToken(cmp.Or(cf.serverUser, "postgres")),
			hbaToken(cf.source.role))
	}

	out := map[string][]byte{}
	for name, path := range map[string]string{"pg_hba.conf": p.hbaFile, "pg_ident.conf": p.identFile} {
		text, err := cf.source.read(ctx, conn, p, path)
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

// includes matches lines that include other files. Those files would have to be copied and kept current too, so that a
// user who is removed on the primary cannot log in to the successor.
var includes = regexp.MustCompile(`(?m)^\s*(include(_if_exists|_dir)?\s|[^#\n]*(^|[\s,])@)`)

func refuseIncludes(path string, text []byte) error {
	if !includes.Match(text) {
		return nil
	}
	return sqlerr.New(sqlerr.FeatureNotSupported, "file %q of the primary includes other files, which successors do not support", path).
		WithHint("Copy the included lines into the file.")
}

// hbaToken quotes a pg_hba.conf token so that it is not read as a keyword.
func hbaToken(word string) string { return `"` + strings.ReplaceAll(word, `"`, `""`) + `"` }

// tlsFiles points the TLS settings to files that the successor can read, and returns the files to copy by name. If both
// servers are on this host, they share the primary's files, so a renewed certificate applies to both. Otherwise the
// files are copied to the data directory. Files in the primary's data directory are always copied, because that
// directory may be removed later.
func (src source) tlsFiles(ctx context.Context, conn *pgx.Conn, p primary, control *postgres.Control, settings map[string]string) (
	map[string][]byte, error) {
	files := map[string][]byte{}
	for _, name := range certificates {
		file := cmp.Or(strings.TrimPrefix(settings[name], p.dataDir+"/"), defaultTLSFiles[name])
		delete(settings, name)
		if file == "" {
			continue
		}
		settings[name] = file
		path, outside := p.outside(file)
		switch {
		case !outside:
			text, err := p.readFile(ctx, filepath.Join(p.dataDir, file))
			if err != nil { // the base backup contains it
				continue
			}
			if strings.Contains(file, "/") { // the server's OS user could have replaced the directory with a symlink
				settings[name] = "foreshadow_" + name
			}
			files[settings[name]] = text
		case !p.local || !control.MayRead(ctx, path):
			text, err := src.read(ctx, conn, p, path)
			if err != nil {
				return nil, err
			}
			settings[name] = "foreshadow_" + name
			files[settings[name]] = text
		}
	}
	return files, nil
}

var defaultTLSFiles = map[string]string{"ssl_cert_file": "server.crt", "ssl_key_file": "server.key"}

// readFile reads a file of a local primary as the OS user that owns its data directory. Reading as root would expose
// any file to a user who can change the primary's settings or create symlinks there.
func (p *primary) readFile(ctx context.Context, path string) ([]byte, error) {
	if !p.local {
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
