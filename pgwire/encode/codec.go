package encode

import (
	"slices"

	"github.com/jackc/pgx/v5/pgtype"

	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// pickBinaryText returns the conversion from a type's text format to its binary format, or nil.
func pickBinaryText(f result.Field) appendFunc {
	if slices.Contains(sameBytes, f.TypeOID) || f.Enum {
		return encoded
	}
	if fn := converters[f.TypeOID]; fn != nil {
		return func(_ *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) { return fn(dst, c.Bytes[i]) }
	}
	if !codecKnows(f.TypeOID) {
		return nil
	}
	return func(e *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
		if e.types == nil {
			e.types = pgtype.NewMap()
		}
		out, err := appendBinary(e.types, dst, f.TypeOID, c.Bytes[i])
		if err != nil {
			return dst, sqlerr.New(sqlerr.FeatureNotSupported, "a value of column %q cannot be sent in binary format", f.Name).
				WithHint(hintText)
		}
		return out, nil
	}
}

// shared is read-only and used only to look up types.
var shared = pgtype.NewMap()

// codecKnows reports whether pgtype converts a type to binary format without loss.
func codecKnows(oid uint32) bool {
	t, ok := shared.TypeForOID(oid)
	if !ok || oid == oidPgNodeTree {
		return false
	}
	switch codec := t.Codec.(type) {
	case *pgtype.ArrayCodec:
		return codecKnows(codec.ElementType.OID)
	case *pgtype.MultirangeCodec: // pgtype cannot parse the text format
		return false
	}
	return t.Codec.FormatSupported(pgtype.BinaryFormatCode)
}

// appendBinary converts a scalar, array or range from text to binary format.
func appendBinary(m *pgtype.Map, dst []byte, oid uint32, text []byte) ([]byte, error) {
	if fn := converters[oid]; fn != nil {
		return fn(dst, text)
	}
	if slices.Contains(sameBytes, oid) {
		return append(dst, text...), nil
	}

	t, _ := m.TypeForOID(oid) // codecKnows has found it
	switch codec := t.Codec.(type) {
	case *pgtype.ArrayCodec:
		return appendArray(m, dst, codec.ElementType.OID, text)
	case *pgtype.RangeCodec:
		return appendRange(m, dst, codec.ElementType.OID, text)
	}

	value, err := scanText(m, t, text)
	if err != nil {
		return dst, err
	}
	out, err := m.Encode(oid, pgtype.BinaryFormatCode, value, dst)
	if err == nil && out == nil {
		err = sqlerr.New(sqlerr.Internal, "a value of type %d became NULL", oid)
	}
	return out, err
}

// scanText decodes a value. Dates and timestamps use pgtype's types, because time.Time cannot be infinite.
func scanText(m *pgtype.Map, t *pgtype.Type, text []byte) (value any, err error) {
	switch t.OID {
	case types.Date:
		value = new(pgtype.Date)
	case types.Timestamp:
		value = new(pgtype.Timestamp)
	case types.TimestampTZ:
		value = new(pgtype.Timestamptz)
	default:
		return t.Codec.DecodeValue(m, t.OID, pgtype.TextFormatCode, text)
	}
	return value, m.Scan(t.OID, pgtype.TextFormatCode, text, value)
}
