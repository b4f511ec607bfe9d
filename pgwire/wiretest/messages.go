package wiretest

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/jackc/pgx/v5/pgproto3"

	"foreshadow/sql/quote"
)

// Encode reads one client message in text form; a name of - is the empty name.
//
//	Query SQL                       Parse NAME OIDS SQL          Bind PORTAL STATEMENT [pf=0,1] [rf=1] [p=VALUE ...]
//	Describe S|P NAME               Execute PORTAL MAX           Close S|P NAME
//	Sync  Flush  Terminate          CopyData TEXT  CopyDone  CopyFail TEXT
//	Raw HEX                         bytes as they are
func Encode(line string) ([]byte, error) {
	name, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
	words := strings.Fields(rest)
	word := func(i int) string {
		if i >= len(words) || words[i] == "-" {
			return ""
		}
		return words[i]
	}
	if name == "Raw" {
		return hex.DecodeString(strings.ReplaceAll(rest, " ", ""))
	}

	limit, _ := strconv.Atoi(word(1))
	kind := (word(0) + " ")[0]
	m := map[string]pgproto3.FrontendMessage{
		"Query": &pgproto3.Query{String: rest},
		"Parse": &pgproto3.Parse{Name: word(0), ParameterOIDs: numbers[uint32](word(1)),
			Query: strings.Join(words[min(2, len(words)):], " ")},
		"Bind":      withValues(&pgproto3.Bind{DestinationPortal: word(0), PreparedStatement: word(1)}, words),
		"Describe":  &pgproto3.Describe{ObjectType: kind, Name: word(1)},
		"Close":     &pgproto3.Close{ObjectType: kind, Name: word(1)},
		"Execute":   &pgproto3.Execute{Portal: word(0), MaxRows: uint32(limit)},
		"Sync":      &pgproto3.Sync{},
		"Flush":     &pgproto3.Flush{},
		"Terminate": &pgproto3.Terminate{},
		"CopyData":  &pgproto3.CopyData{Data: []byte(rest)},
		"CopyDone":  &pgproto3.CopyDone{},
		"CopyFail":  &pgproto3.CopyFail{Message: rest},
	}[name]
	if m == nil {
		return nil, fmt.Errorf("no message is called %q", name)
	}
	return m.Encode(nil)
}

func numbers[T int16 | uint32](list string) (out []T) {
	for w := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' }) {
		v, _ := strconv.Atoi(w)
		out = append(out, T(v))
	}
	return out
}

func withValues(m *pgproto3.Bind, words []string) *pgproto3.Bind {
	for _, w := range words {
		switch key, value, ok := strings.Cut(w, "="); {
		case ok && key == "pf":
			m.ParameterFormatCodes = numbers[int16](value)
		case ok && key == "rf":
			m.ResultFormatCodes = numbers[int16](value)
		case ok && key == "p":
			v := []byte(value)
			if raw, isHex := strings.CutPrefix(value, `\x`); isHex {
				v, _ = hex.DecodeString(raw)
			} else if value == "NULL" {
				v = nil
			}
			m.Parameters = append(m.Parameters, v)
		}
	}
	return m
}

// Format renders a server message as one line, omitting random values.
func Format(m pgproto3.BackendMessage) string {
	name := strings.TrimPrefix(fmt.Sprintf("%T", m), "*pgproto3.")
	switch m := m.(type) {
	case *pgproto3.AuthenticationSASL:
		return name + " " + strings.Join(m.AuthMechanisms, " ")
	case *pgproto3.BackendKeyData:
		return fmt.Sprintf("%s (key of %d bytes)", name, len(m.SecretKey))
	case *pgproto3.ParameterStatus:
		return fmt.Sprintf("%s %s=%s", name, m.Name, m.Value)
	case *pgproto3.ReadyForQuery:
		return fmt.Sprintf("%s %c", name, m.TxStatus)
	case *pgproto3.CommandComplete:
		return fmt.Sprintf("%s %s", name, m.CommandTag)
	case *pgproto3.RowDescription:
		return name + quote.Join(m.Fields, "", func(f pgproto3.FieldDescription) string {
			return fmt.Sprintf(" %s:%d:%d:%d", f.Name, f.DataTypeOID, f.DataTypeSize, f.Format)
		})

	case *pgproto3.ParameterDescription:
		return fmt.Sprintf("%s %v", name, m.ParameterOIDs)
	case *pgproto3.DataRow:
		return name + quote.Join(m.Values, "", describeValue)
	case *pgproto3.CopyOutResponse:
		return fmt.Sprintf("%s %d %v", name, m.OverallFormat, m.ColumnFormatCodes)
	case *pgproto3.CopyData:
		return fmt.Sprintf("%s %q", name, m.Data)
	case *pgproto3.ErrorResponse:
		return name + describeError(m)
	case *pgproto3.NoticeResponse:
		return name + describeError((*pgproto3.ErrorResponse)(m))
	case *pgproto3.NotificationResponse:
		return fmt.Sprintf("%s %s %q", name, m.Channel, m.Payload)
	case *pgproto3.NegotiateProtocolVersion: // sorted, because the client sends options in any order
		return fmt.Sprintf("%s %d.%d %v", name, m.NewestMinorProtocol>>16, m.NewestMinorProtocol&0xffff,
			slices.Sorted(slices.Values(m.UnrecognizedOptions)))
	}
	return name
}

func describeValue(v []byte) string {
	switch {
	case v == nil:
		return " NULL"
	case strings.ContainsFunc(string(v), func(r rune) bool { return !unicode.IsPrint(r) || r == unicode.ReplacementChar }):
		return " 0x" + hex.EncodeToString(v)
	}
	return " " + strconv.Quote(string(v))
}

func describeError(e *pgproto3.ErrorResponse) string {
	s := fmt.Sprintf(" %s %s %q", e.Severity, e.Code, e.Message)
	if e.Position > 0 {
		s += fmt.Sprintf(" position=%d", e.Position)
	}
	if e.Detail != "" {
		s += fmt.Sprintf(" detail=%q", e.Detail)
	}
	if e.Hint != "" {
		s += fmt.Sprintf(" hint=%q", e.Hint)
	}
	return s
}
