package capture

import (
	"encoding/json"
	"slices"
	"strings"

	"foreshadow/agent/postgres/exclusion"
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/lexer"
)

// streamFilter decides which values of the stream the decoder discards. The zero value discards nothing.
type streamFilter struct {
	exclusions *exclusion.Tracker // nil without rules
	stored     func(oid uint32) []change.Column
	tables     map[uint32]bool  // tables whose changes are discarded
	columns    map[uint32][]int // by table, the positions of the discarded values in a row
}

func newStreamFilter(exclusions *exclusion.Tracker, at Stored) streamFilter {
	if !exclusions.Active() {
		return streamFilter{}
	}
	return streamFilter{exclusions, at.Columns, map[uint32]bool{}, map[uint32][]int{}}
}

// apply removes the excluded columns from a streamed definition. now is the table in the catalog, or nil if it was
// dropped. The stream identifies columns only by their names at the time of the change, so a name that is not known to be
// captured is removed too. The result is then not exact, and the table must be copied again.
func (f *streamFilter) apply(rel *change.Relation, now *Table) (exact bool) {
	if f.exclusions == nil {
		return true
	}
	excluded, captured := f.exclusions.Current().Of(rel.OID), f.stored(rel.OID)

	// A table that was dropped before the agent saw it may have been a partition of an excluded one.
	f.tables[rel.OID] = excluded.HasTable() || now == nil && captured == nil

	numbered := false // without dropped or generated columns, positions are attribute numbers
	if now != nil {
		captured = slices.Concat(captured, now.Relation.Columns)
		numbered = int(now.Relation.Trace.Width) == len(now.Relation.Columns)+len(now.ExcludedColumns)
	}

	var kept []change.Column
	var discarded []int
	unknown, losesKey := false, false
	for i, c := range rel.Columns {
		known := slices.ContainsFunc(captured, func(o change.Column) bool { return o.Name == c.Name })
		switch {
		case excluded.HasColumn(c.Name), numbered && excluded.HasNumber(int16(i+1)):
		case !known && f.exclusions.NamesColumn(c.Name):
			// The catalog lacks a column that was dropped again, or whose commit still waits for a synchronous standby.
			unknown = true
		case known, numbered, len(excluded) == 0:
			kept = append(kept, c)
			continue
		default:
			unknown = true
		}
		discarded = append(discarded, i)
		losesKey = losesKey || c.Key && rel.Identity != change.IdentityFull
	}

	rel.Columns, f.columns[rel.OID] = kept, discarded
	if losesKey {
		clearKey(rel)
	}
	return !unknown && !losesKey
}

// redactDDL removes the constants and comments from a message of the event trigger. The message has the client's whole
// query string, which can also write excluded values.
func redactDDL(content []byte) []byte {
	var message map[string]any
	if json.Unmarshal(content, &message) != nil || message == nil {
		return []byte("{}")
	}

	text, _ := message["statement"].(string)
	var redacted strings.Builder
	end := 0
	for t := range lexer.Tokens(text) {
		redacted.WriteString(text[end:t.From])
		end = t.To
		switch t.Kind {
		case lexer.Literal, lexer.Numeral:
			redacted.WriteString("'?'")
		case lexer.Comment:
			redacted.WriteByte(' ')
		default:
			redacted.WriteString(text[t.From:t.To])
		}
	}

	message["statement"] = redacted.String()
	content, _ = json.Marshal(message) // it was decoded from JSON
	return content
}
