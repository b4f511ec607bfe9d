package encode

import (
	"bytes"
	"encoding/binary"
	"math"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"foreshadow/sql/types"
)

// sameBytes lists the types whose binary and text formats are identical.
var sameBytes = []uint32{types.Text, types.Varchar, types.BPChar, types.Name, types.Unknown, types.JSON, types.XML,
	oidChar, oidCString, oidRefCursor}

// converter appends the binary format of a value that is given in text format.
type converter func(dst, text []byte) ([]byte, error)

// converters holds the conversions that pgtype lacks, or performs slowly or with a loss.
var converters = map[uint32]converter{
	types.JSONB: appendVersioned, oidJSONPath: appendVersioned,
	types.Int2: integer(2, strconv.ParseInt), types.Int4: integer(4, strconv.ParseInt), types.Int8: appendInt8,
	types.OID: integer(4, strconv.ParseUint), oidXID8: integer(8, strconv.ParseUint),
	oidXID: integer(4, strconv.ParseUint), oidCID: integer(4, strconv.ParseUint),
	types.Float4: floatBits(32), types.Float8: floatBits(64), types.Numeric: appendNumeric, types.Money: appendMoney,
	oidTimeTZ: appendTimeTZ, oidInet: address(0), oidCIDR: address(1),
}

// appendVersioned writes a version byte of 1, followed by the text.
func appendVersioned(dst, text []byte) ([]byte, error) { return append(append(dst, 1), text...), nil }

// integer converts an integer of size bytes.
func integer[T int64 | uint64](size int, parse func(s string, base, bits int) (T, error)) converter {
	return func(dst, text []byte) ([]byte, error) {
		v, err := parse(string(text), 10, 8*size)
		if err != nil {
			return dst, malformedText("number")
		}
		return binary.BigEndian.AppendUint64(dst, uint64(v)<<(64-8*size))[:len(dst)+size], nil
	}
}

var appendInt8 = integer(8, strconv.ParseInt)

// appendMoney converts money from the format of lc_monetary = C to a count of cents.
func appendMoney(dst, text []byte) ([]byte, error) {
	return appendInt8(dst, []byte(strings.NewReplacer("$", "", ",", "", ".", "").Replace(string(text))))
}

func floatBits(bits int) converter {
	return func(dst, text []byte) ([]byte, error) {
		v, err := strconv.ParseFloat(string(text), bits)
		if err != nil {
			return dst, malformedText("float")
		}
		if math.IsNaN(v) {
			v = math.Float64frombits(0x7ff8000000000000) // Go's NaN has an extra bit set
		}
		if bits == 32 {
			return binary.BigEndian.AppendUint32(dst, math.Float32bits(float32(v))), nil
		}
		return binary.BigEndian.AppendUint64(dst, math.Float64bits(v)), nil
	}
}

// appendTimeTZ converts HH:MM:SS[.ffffff]±HH[:MM[:SS]]. PostgreSQL stores the offset as seconds west of UTC.
func appendTimeTZ(dst, text []byte) ([]byte, error) {
	at := max(bytes.LastIndexAny(text, "+-"), 0)
	clock, badClock := parseClock(text[:at])
	east, badOffset := parseClock(text[at:])
	if badClock != nil || badOffset != nil {
		return dst, malformedText("time with time zone")
	}
	return appendWords(binary.BigEndian.AppendUint64(dst, uint64(clock.Microseconds())), uint32(-east/time.Second)), nil
}

// parseClock reads [±]HH[:MM[:SS[.ffffff]]].
func parseClock(text []byte) (time.Duration, error) {
	parts := append(strings.Split(string(text), ":"), "0", "0")
	return time.ParseDuration(parts[0] + "h" + parts[1] + "m" + parts[2] + "s")
}

// address converts a network address to its family, mask length, cidr flag, length and bytes.
func address(cidr byte) converter {
	return func(dst, text []byte) ([]byte, error) {
		p, err := netip.ParsePrefix(string(text))
		if host, bad := netip.ParseAddr(string(text)); bad == nil {
			p = netip.PrefixFrom(host, host.BitLen())
		} else if err != nil {
			return dst, malformedText("network address")
		}
		family, raw := byte(2), p.Addr().AsSlice()
		if p.Addr().Is6() {
			family = 3
		}
		return append(append(dst, family, byte(p.Bits()), cidr, byte(len(raw))), raw...), nil
	}
}
