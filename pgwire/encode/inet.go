package encode

import (
	"net/netip"
	"strings"
)

// OIDs of the network address types.
const (
	oidCIDR = 650
	oidInet = 869
)

// appendInet writes the family, mask length, cidr flag, address length and address.
func appendInet(dst, text []byte, cidr byte) ([]byte, error) {
	host, mask, _ := strings.Cut(string(text), "/")
	addr, err := netip.ParseAddr(host)
	if err != nil {
		return dst, malformedText("network address")
	}
	length := addr.BitLen()
	if mask != "" {
		p, err := netip.ParsePrefix(host + "/" + mask)
		if err != nil {
			return dst, malformedText("network address")
		}
		length = p.Bits()
	}
	family := byte(2)
	if addr.Is6() {
		family = 3
	}
	raw := addr.AsSlice()
	return append(append(dst, family, byte(length), cidr, byte(len(raw))), raw...), nil
}
