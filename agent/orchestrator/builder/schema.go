package builder

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"foreshadow/agent/orchestrator/builder/masking"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/postgres/restore"
)

// copySchema copies the dump files, because the source may replace them before the build ends. Values of masked columns in
// the dump are masked.
func (b *build) copySchema(ctx context.Context) (roles, pre string, err error) {
	if roles, pre, b.post, err = b.Schema.SchemaDump(ctx, b.Config.Source); err != nil {
		return "", "", err
	}
	dir := b.SchemaDir(b.Config.Name)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", "", err
	}

	b.code = map[string]string{}
	for i, path := range []*string{&roles, &pre, &b.post} {
		if *path == "" {
			continue
		}
		content, err := os.ReadFile(*path)
		if err != nil {
			return "", "", err
		}
		if i > 0 && b.masker != nil { // roles have no columns
			content = b.maskDump(content)
		}
		*path = filepath.Join(dir, strconv.Itoa(i)+".sql")
		if err := os.WriteFile(*path, content, 0o600); err != nil {
			return "", "", err
		}
	}
	return roles, pre, nil
}

var generated = regexp.MustCompile(`(?m)^    "?(.+?)"? .* GENERATED ALWAYS AS (\(.*)$`)

// maskDump masks the values of masked columns in a schema dump, for example in defaults and comments. A row security
// policy that would expose additional rows after masking is changed to deny all rows. Plan-only instances keep their
// policies: they have no rows to hide, and their plans must match the primary's.
func (b *build) maskDump(dump []byte) []byte {
	entries := restore.Entries(string(dump))
	for _, e := range entries {
		plan.AddBody(b.code, e)
		if e.Kind == "POLICY" { // every read of the table evaluates the policy
			b.code[masking.PolicyTable(e.SQL)] += e.SQL
			b.policies = append(b.policies, e.SQL)
		}
		for _, column := range generated.FindAllStringSubmatch(e.SQL, -1) {
			b.code[column[1]] += column[2]
		}
	}
	for i, e := range entries {
		closed, ok := e.Closed()
		if ok && !b.Config.PlanOnly() && !b.masker.PreservesPolicy(e.SQL, b.code) {
			e = closed
			b.deniedPolicies = append(b.deniedPolicies, e.Title())
		}
		entries[i].SQL = b.masker.Definition(e.SQL)
	}
	return []byte(restore.Text(entries))
}

// maskProperties masks the database comment and the values of stored settings, except settings that row security
// policies read.
func (b *build) maskProperties(d restore.Database) restore.Database {
	m := b.masker
	if m == nil {
		return d
	}
	setting := func(name, value string) string {
		if slices.ContainsFunc(b.policies, func(p string) bool { return masking.ReadsSetting(p, b.code, name) }) {
			return value
		}
		return m.Setting(name, value)
	}

	d.Comment = m.Mask("", "", d.Comment)
	d.StoredSettings = slices.Clone(d.StoredSettings)
	for i, s := range d.StoredSettings {
		d.StoredSettings[i].Values = nil
		for _, v := range s.Values {
			name, value, _ := strings.Cut(v, "=")
			d.StoredSettings[i].Values = append(d.StoredSettings[i].Values, name+"="+setting(name, value))
		}
	}

	d.ServerSettings = maps.Clone(d.ServerSettings)
	for name, value := range d.ServerSettings {
		d.ServerSettings[name] = setting(name, value)
	}
	return d
}
