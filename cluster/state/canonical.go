package state

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
)

// canon builds an unambiguous encoding for hashing by prefixing each string with its length.
type canon struct{ b []byte }

func (c *canon) text(s string) {
	c.b = binary.BigEndian.AppendUint32(c.b, uint32(len(s)))
	c.b = append(c.b, s...)
}

func (c *canon) number(n uint64) { c.b = binary.BigEndian.AppendUint64(c.b, n) }

func (c *canon) sum() string {
	h := sha256.Sum256(c.b)
	return hex.EncodeToString(h[:])
}

// Canonical returns the bytes that an approval covers: the action, target, plan, base versions and expiry.
func (r *Request) Canonical(cluster string) []byte {
	var c canon
	c.text("foreshadow/request/v1")
	c.text(cluster)
	c.number(r.ID)
	for _, s := range []string{string(r.Kind), r.Target.Agent, r.Target.SystemID, r.Target.Source, r.Target.Name,
		r.Statement} {
		c.text(s)
	}
	c.number(uint64(len(r.Args)))
	for _, k := range sortedKeys(r.Args) {
		c.text(k)
		c.text(r.Args[k])
	}
	c.text(r.Plan)
	c.number(uint64(len(r.Base)))
	for _, k := range sortedKeys(r.Base) {
		c.text(k)
		c.number(r.Base[k])
	}
	c.text(r.Proposer)
	c.number(uint64(r.ProposedAt))
	c.number(uint64(r.ExpiresAt))
	c.text(r.Nonce)
	return c.b
}

// HashOf recomputes a request's hash. The executing agent checks it before it acts.
func HashOf(r *Request, cluster string) string {
	c := canon{b: r.Canonical(cluster)}
	return c.sum()
}
