package conninfo

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// splitURI returns ok = false for a keyword/value string.
func splitURI(dsn string) (scheme, rest string, ok bool) {
	for _, scheme := range []string{"postgres://", "postgresql://"} {
		if rest, ok := strings.CutPrefix(dsn, scheme); ok {
			return scheme, rest, true
		}
	}
	return "", dsn, false
}

// With appends parameters, given as names and values, to a connection string, where they override earlier ones.
func With(dsn string, parameters ...string) string {
	_, _, uri := splitURI(dsn)
	for p := range slices.Chunk(parameters, 2) {
		separator := "?"
		if strings.Contains(dsn, "?") {
			separator = "&"
		}
		if uri {
			dsn += separator + p[0] + "=" + strings.ReplaceAll(url.QueryEscape(p[1]), "+", "%20")
		} else {
			dsn = strings.TrimSpace(dsn + " " + p[0] + "='" + escapes.Replace(p[1]) + "'")
		}
	}
	return dsn
}

// Default adds a parameter to a connection string unless the string already sets it.
func Default(dsn, name, value string) string {
	_, rest, ok := splitURI(dsn)
	if !ok {
		if service.MatchString(dsn) {
			return dsn // the parameter would override the service file
		}
		return strings.TrimSpace(name + "=" + Quote(value) + " " + dsn)
	}
	server, parameters, _ := strings.Cut(rest, "?")
	server, database, _ := strings.Cut(server, "/")
	server = server[strings.LastIndex(server, "@")+1:]
	has := map[string]bool{"host": server != "" && server[0] != ':', "port": port.MatchString(server), "dbname": database != ""}
	if has[name] || regexp.MustCompile(`(^|&)`+name+`=`).MatchString(parameters) {
		return dsn
	}
	return With(dsn, name, value)
}

var (
	service = regexp.MustCompile(`(^|\s)service\s*=`)
	port    = regexp.MustCompile(`:\d+(,|$)`)
)

var (
	escapes = strings.NewReplacer(`\`, `\\`, `'`, `\'`)
	plain   = regexp.MustCompile(`^[^\s'\\]+$`)
)

// Quote quotes a value for a keyword/value string if necessary.
func Quote(value string) string {
	if plain.MatchString(value) {
		return value
	}
	return "'" + escapes.Replace(value) + "'"
}

// These match password and password_file as a keyword or URI parameter, and the password in a URI's user part.
var (
	keyword   = regexp.MustCompile(`(?i)(^|\s)password(?:_file)?\s*=\s*(?:'(?:[^'\\]|\\.)*'|(?:[^\s'\\]|\\.)(?:[^\s\\]|\\.)*|(?:\s|$))`)
	parameter = regexp.MustCompile(`([?&])password(?:_file)?=[^&]*&?`)
	userinfo  = regexp.MustCompile(`^([^:@/]*):[^@/]*@`)
)

// WithoutPassword removes the password from a connection string.
func WithoutPassword(dsn string) string {
	scheme, rest, ok := splitURI(dsn)
	if !ok {
		return strings.TrimSpace(keyword.ReplaceAllString(dsn, "$1"))
	}
	rest = userinfo.ReplaceAllString(rest, "$1@")
	return scheme + strings.TrimRight(parameter.ReplaceAllString(rest, "$1"), "?&")
}

// HasPassword reports whether a connection string contains a password.
func HasPassword(dsn string) bool {
	_, rest, ok := splitURI(dsn)
	if !ok {
		return keyword.MatchString(dsn)
	}
	return userinfo.MatchString(rest) || parameter.MatchString(rest)
}

// Where returns only the hosts, ports, user and database of a connection string.
func Where(dsn string) string {
	c, err := Parse(dsn)
	if err != nil {
		return "not a connection string"
	}
	host, port, hosts, ports := c.Host, c.Port, c.Host, fmt.Sprint(c.Port)
	for _, f := range c.Fallbacks {
		if f.Host != host || f.Port != port { // a server is listed once for each TLS mode
			host, port, hosts, ports = f.Host, f.Port, hosts+","+f.Host, fmt.Sprint(ports, ",", f.Port)
		}
	}
	return fmt.Sprintf("host=%s port=%s user=%s dbname=%s", hosts, ports, c.User, c.Database)
}

// As returns a connection string without a password for another role on the same primary. Server parameters from the
// environment are made explicit, so that the string also works elsewhere.
func As(dsn, user string) (string, error) {
	c, err := Parse(dsn)
	if err != nil {
		return "", err
	}
	dsn = WithoutPassword(dsn)
	if c.Database == "" { // the database defaults to the role's name, which changes
		c.Database = c.User
		dsn = With(dsn, "dbname", c.Database)
	}

	if scheme, rest, ok := splitURI(dsn); ok {
		_, host, found := strings.Cut(rest, "@")
		if !found {
			host = rest
		}
		dsn = scheme + url.PathEscape(user) + "@" + strings.TrimRight(userParameter.ReplaceAllString(host, "$1"), "?&")
		return Default(Default(dsn, "host", c.Host), "port", fmt.Sprint(c.Port)), nil
	}

	words := []string{"user=" + Quote(user)}
	for _, p := range [][2]string{{"host", c.Host}, {"port", fmt.Sprint(c.Port)}, {"dbname", c.Database}} {
		if !regexp.MustCompile(`(^|\s)(service|` + p[0] + `)\s*=`).MatchString(dsn) {
			words = append(words, p[0]+"="+Quote(p[1]))
		}
	}
	rest := strings.TrimSpace(userWord.ReplaceAllString(dsn, "$1"))
	return strings.TrimSpace(rest + " " + strings.Join(words, " ")), nil
}

var userParameter = regexp.MustCompile(`([?&])user=[^&]*&?`)

var userWord = regexp.MustCompile(`(^|\s)user\s*=\s*(?:'(?:[^'\\]|\\.)*'|[^\s']\S*)\s*`)

// Pgpass returns the contents of a libpq password file that supplies one password for every connection.
func Pgpass(password string) []byte {
	return []byte("*:*:*:*:" + strings.NewReplacer(`\`, `\\`, ":", `\:`).Replace(password) + "\n")
}
