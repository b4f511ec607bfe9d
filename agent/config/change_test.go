package config

import "testing"

// A layout that Change does not understand is an error.
func TestChangeReplacesOnlyTheValue(t *testing.T) {
	t.Parallel()
	const file = "# mine\nsource:\n    dsn: host=a dbname='x'   # the primary\n    slot: \"a \\\" b\" # kept\n\nlisten: :1\nshadow: {memory: 1GB}\nverify:\n"
	for _, c := range []struct{ text, key, value, want string }{
		{file, "source.dsn", "host=b", "# mine\nsource:\n    dsn: host=b   # the primary\n    slot: \"a \\\" b\" # kept\n\nlisten: :1\nshadow: {memory: 1GB}\nverify:\n"},
		{file, "source.slot", "yes", "# mine\nsource:\n    dsn: host=a dbname='x'   # the primary\n    slot: \"yes\" # kept\n\nlisten: :1\nshadow: {memory: 1GB}\nverify:\n"},
		{file, "source.password-file", "/p # w", "# mine\nsource:\n    password-file: '/p # w'\n    dsn: host=a dbname='x'   # the primary\n    slot: \"a \\\" b\" # kept\n\nlisten: :1\nshadow: {memory: 1GB}\nverify:\n"},
		{"listen: :1", "users-file", "/u", "listen: :1\nusers-file: /u\n"},
		{"", "source.dsn", "host=b", "source:\n  dsn: host=b\n"},
		{"source.dsn: host=a\n", "source.dsn", "host=b", "source.dsn: host=b\n"},
		{"listen:\n", "listen", ":2", "listen: :2\n"},
		{file, "shadow.memory", "2GB", "# mine\nsource:\n    dsn: host=a dbname='x'   # the primary\n    slot: \"a \\\" b\" # kept\n\nlisten: :1\nshadow: {memory: 2GB}\nverify:\n"},
		{file, "shadow.keep", "all", ""},
		{file, "verify.interval", "1h", ""},
		{"listen: a\n  b\n", "listen", ":2", ""},
		{"a: [", "listen", ":2", ""},
	} {
		got, err := Change(c.text, c.key, c.value)
		if got != c.want || (err == nil) != (c.want != "") {
			t.Errorf("Change(%s, %s): error %v, text:\n%s\nwant:\n%s", c.key, c.value, err, got, c.want)
		}
	}
}
