package state

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
)

// canon builds an unambiguous encoding for hashing by prefixing each string with its length.
type canon struct{ b []byte }

func (c *canon) text(texts ...string) {
	for _, s := range texts {
		c.b = binary.BigEndian.AppendUint32(c.b, uint32(len(s)))
		c.b = append(c.b, s...)
	}
}

func (c *canon) number(numbers ...uint64) {
	for _, n := range numbers {
		c.b = binary.BigEndian.AppendUint64(c.b, n)
	}
}

func (c *canon) sum() string {
	h := sha256.Sum256(c.b)
	return hex.EncodeToString(h[:])
}

// HashOf computes the hash that an approval covers: of the action, target, plan, base versions and expiry. The
// executing agent checks it before it acts.
func HashOf(r *Request, cluster string) string {
	var c canon
	c.text("foreshadow/request/v1", cluster)
	c.number(r.ID)
	c.text(string(r.Kind), r.Target.Agent, r.Target.SystemID, r.Target.Source, r.Target.Name, r.Statement)
	c.number(uint64(len(r.Args)))
	for _, k := range sortedKeys(r.Args) {
		c.text(k, r.Args[k])
	}
	c.text(r.Plan)
	c.number(uint64(len(r.Base)))
	for _, k := range sortedKeys(r.Base) {
		c.text(k)
		c.number(r.Base[k])
	}
	c.text(r.Proposer)
	c.number(uint64(r.ProposedAt), uint64(r.ExpiresAt))
	c.text(r.Nonce)
	return c.sum()
}
