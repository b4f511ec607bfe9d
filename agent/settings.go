package agent

import (
	"fmt"
	"reflect"
	"strings"

	"foreshadow/agent/config"
	"foreshadow/agent/postgres/conninfo"
)

// settingList returns the effective settings. It shows the names of secret files, but never their contents or a
// password in the connection string.
func settingList(s *config.Settings) (rows [][]any) {
	walkSettings(reflect.ValueOf(*s), "", func(name, value string, secret bool) {
		if name == "source.dsn" {
			value = conninfo.Where(value)
		}
		if secret && value != "" {
			value = "(set)"
		}
		rows = append(rows, []any{name, value, "agent"})
	})
	return rows
}

// walkSettings visits every field under its name in the settings file.
func walkSettings(v reflect.Value, prefix string, visit func(name, value string, secret bool)) {
	for i := range v.NumField() {
		field, value := v.Type().Field(i), v.Field(i)
		if value.Kind() == reflect.Struct {
			walkSettings(value, prefix+strings.ReplaceAll(field.Tag.Get("prefix"), "-", "."), visit)
			continue
		}
		name := field.Tag.Get("name")
		if name == "" {
			name = kebab(field.Name)
		}
		_, secret := field.Tag.Lookup("secret")
		visit(prefix+name, fmt.Sprint(value.Interface()), secret)
	}
}

// kebab converts a Go name to a flag name as kong does: DataDir becomes data-dir.
func kebab(name string) string {
	var b strings.Builder
	for i, r := range name {
		if i > 0 && r >= 'A' && r <= 'Z' && (name[i-1] < 'A' || name[i-1] > 'Z') {
			b.WriteByte('-')
		}
		b.WriteRune(r)
	}
	return strings.ToLower(b.String())
}
