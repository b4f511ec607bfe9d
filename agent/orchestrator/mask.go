package orchestrator

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/orchestrator/build/masking"
	"foreshadow/agent/orchestrator/build/seed"
	"foreshadow/agent/postgres/restore"
	"foreshadow/agent/shadow/change"
	"foreshadow/cluster/pace"
	"foreshadow/sql/history"
	"foreshadow/sql/lexer"
	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
)

// Masking plans the masking of a source's columns from the current rules and schema. It fails if either cannot be read
// completely. An empty mode selects the default.
type Masking func(ctx context.Context, source string, o masking.Options) (masking.Plan, error)

func (m Masking) plan(ctx context.Context, source string, wanted masking.Options) (*masking.Plan, error) {
	if wanted.Reason != "" && wanted.Mode != masking.Off {
		return nil, sqlerr.New(sqlerr.InvalidParameterValue, "parameter \"reason\" needs masking = off").
			WithHint("The parameter explains why an instance is not masked.")
	}
	if m == nil {
		return nil, nil
	}
	p, err := m(ctx, source, wanted)
	if err != nil {
		return nil, err
	}
	if p.Mode == masking.Rules && len(decisions(p)) == 0 { // otherwise the plan would list every column
		p.Tables = nil
	}
	return &p, nil
}

// decisions describes the method of each masked column, as "method NAME".
func decisions(p masking.Plan) map[string]string {
	out := map[string]string{}
	for _, t := range p.Tables {
		for _, c := range t.Columns {
			if c.Using != string(masking.Keep) {
				out[t.Relation+"."+c.Name] = "method " + c.Using
			}
		}
	}
	return out
}

// approvedMasking returns the approved masking plan. Plans stored by earlier versions have none.
func (c InstanceConfig) approvedMasking() masking.Plan {
	if c.Masking == nil {
		return masking.Plan{Mode: masking.Rules}
	}
	return *c.Masking
}

// masker returns the masker for a build, or an error if the masking plan has changed since approval. It retries for
// about a minute if the primary is unavailable, because the primary may be starting along with the agent.
func (m Masking) masker(ctx context.Context, c InstanceConfig) (*masking.Masker, error) {
	approved := c.approvedMasking()
	if m != nil {
		options := masking.Options{Mode: approved.Mode, Reason: approved.Reason}
		now, err := m.plan(ctx, c.Source, options)
		const maxRetries = 6
		backoff := pace.Backoff{First: time.Second, Max: time.Minute}
		for failures := 1; sqlerr.Code(err) == sqlerr.CannotConnectNow && failures <= maxRetries; failures++ {
			if !pace.Sleep(ctx, backoff.Pause(failures)) {
				return nil, ctx.Err()
			}
			now, err = m.plan(ctx, c.Source, options)
		}
		if err != nil {
			return nil, err
		}
		if err := checkMaskingUnchanged(approved, *now); err != nil {
			return nil, err
		}
		c.Masking = now // unlike the stored plan, it includes the domains
	}
	return newMasker(c)
}

// newMasker returns a masker for the approved plan, or nil if nothing is masked. The key exists only in memory during
// the build. Afterward, masked values cannot be computed from originals or reversed, even on this host.
func newMasker(c InstanceConfig) (*masking.Masker, error) {
	approved := c.approvedMasking()
	if approved.Mode == masking.Off || len(approved.Tables) == 0 {
		return nil, nil
	}
	return masking.New(approved, masking.NewKey())
}

// checkMaskingUnchanged returns an error if the current masking plan differs from the approved one.
func checkMaskingUnchanged(approved, now masking.Plan) error {
	before, err := approved.JSON()
	if err != nil {
		return err
	}
	after, err := now.JSON()
	if err != nil || bytes.Equal(before, after) {
		return err
	}

	was, is := decisions(approved), decisions(now)
	either := maps.Clone(was)
	maps.Copy(either, is)
	what, detail := "the set of columns to mask", "Tables or columns were added, changed or removed."
	for _, column := range slices.Sorted(maps.Keys(either)) {
		if was[column] != is[column] {
			what = "the masking of " + column
			detail = fmt.Sprintf("The plan has %s, but the current rules give %s.",
				cmp.Or(was[column], "no method"), cmp.Or(is[column], "no method"))
			break
		}
	}
	return sqlerr.New(sqlerr.ObjectNotInState, "%s has changed since the plan was made", what).WithDetail("%s", detail).
		WithHint("Propose the instance again.")
}

var generated = regexp.MustCompile(`(?m)^    "?(.+?)"? .* GENERATED ALWAYS AS (\(.*)$`)

// entryBody returns the body of a function or view. It omits the signature and ALTER statements, whose identifiers
// could be mistaken for column names.
func entryBody(e restore.Entry) (out string) {
	for _, sql := range lexer.Statements(e.SQL) {
		if _, body, ok := strings.Cut(sql, "\n    LANGUAGE "); ok && e.Kind == "FUNCTION" {
			sql = body
		}
		if !strings.HasPrefix(sql, "ALTER ") {
			out += sql
		}
	}
	return out
}

// addBody adds the body of a function or view to the SQL known under its name.
func addBody(code map[string]string, e restore.Entry) {
	if slices.Contains([]string{"FUNCTION", "VIEW", "MATERIALIZED VIEW", "RULE"}, e.Kind) {
		name, _, _ := strings.Cut(strings.TrimSuffix(e.Name, " _RETURN"), "(")
		code[name] += entryBody(e)
	}
}

// maskDump masks the values of masked columns in a schema dump, for example in defaults and comments. A row security
// policy that would expose additional rows after masking is changed to deny all rows. Plan-only instances keep their
// policies: they have no rows to hide, and their plans must match the primary's.
func (b *build) maskDump(dump []byte) []byte {
	entries := restore.Entries(string(dump))
	for _, e := range entries {
		addBody(b.code, e)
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
		if ok && !b.config.planOnly() && !b.masker.PreservesPolicy(e.SQL, b.code) {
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

func maskStore(m *masking.Masker, store Store, relations []change.Relation) seed.Store {
	if m == nil {
		return store
	}
	return maskedSampler{m.Store(store, relations), store, m, relations}
}

type maskedSampler struct {
	masking.Store
	source    seed.Sampler
	masker    *masking.Masker
	relations []change.Relation
}

func (s maskedSampler) Count(ctx context.Context, oid uint32, asOf history.LSN) (int64, error) {
	return s.source.Count(ctx, oid, asOf)
}

// Subset receives masked keys from the instance and unmasks them before it queries the source.
func (s maskedSampler) Subset(ctx context.Context, oid uint32, asOf history.LSN, p history.Subset) (result.Rows, error) {
	i := slices.IndexFunc(s.relations, func(r change.Relation) bool { return r.OID == oid })
	if p.Keys != "" && i >= 0 {
		var err error
		if p.Keys, err = s.originals(s.relations[i].Schema+"."+s.relations[i].Name, p); err != nil {
			return nil, err
		}
	}
	return s.masker.Store(subset{s.source, p}, s.relations).Rows(ctx, oid, asOf)
}

func (s maskedSampler) originals(relation string, p history.Subset) (string, error) {
	if !slices.ContainsFunc(p.Columns, func(column string) bool { return s.masker.Masked(relation, column) }) {
		return p.Keys, nil
	}
	var keys [][]string
	if err := json.Unmarshal([]byte(p.Keys), &keys); err != nil {
		return "", fmt.Errorf("read keys of a sample: %w", err)
	}
	for _, key := range keys {
		for i, column := range p.Columns {
			original, ok := s.masker.Unmask(relation, column, key[i])
			if !ok {
				return "", sqlerr.New(sqlerr.FeatureNotSupported, "cannot take a sample by column \"%s\" of relation \"%s\"", column, relation).
					WithDetail("Other tables reference the column, and its masking method is not reversible.").
					WithHint("Use fidelity = full, or another method for the column.")
			}
			key[i] = original
		}
	}
	text, err := json.Marshal(keys)
	return string(text), err
}

type subset struct {
	source seed.Sampler
	part   history.Subset
}

func (s subset) Rows(ctx context.Context, oid uint32, asOf history.LSN) (result.Rows, error) {
	return s.source.Subset(ctx, oid, asOf, s.part)
}

func maskingRows(c InstanceConfig) []ReportRow {
	if c.Masking == nil {
		return nil
	}
	line := func(relation, text string) ReportRow {
		return ReportRow{Name: c.Name, Relation: relation, SourceRows: -1, ProjectedRows: -1, ActualRows: -1, SizeBytes: -1,
			CheckName: "masking", Result: text}
	}
	if c.Masking.Mode == masking.Off {
		return []ReportRow{line("", "off: "+c.Masking.Reason)}
	}
	var rows []ReportRow
	for _, t := range c.Masking.Tables {
		for _, column := range t.Columns {
			if column.Using != string(masking.Keep) {
				rows = append(rows, line(t.Relation, fmt.Sprintf("column %s: %s (%s)", column.Name, column.Using, column.From)))
			}
		}
	}
	return rows
}
