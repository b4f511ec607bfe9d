package evidence

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"

	"foreshadow/cluster/durable"
	"foreshadow/cluster/state"
)

// Entry is an exported audit log entry. Unlike state.AuditEntry, it also encodes empty fields.
type Entry struct {
	Seq     uint64       `json:"seq"`
	Index   uint64       `json:"index"`
	At      state.Millis `json:"at"`
	Actor   string       `json:"actor"`
	Action  string       `json:"action"`
	Request uint64       `json:"request"`
	Detail  string       `json:"detail"`
	Prev    string       `json:"prev"`
	Hash    string       `json:"hash"`
}

// proven is an Entry with its inclusion proof.
type proven struct {
	Entry
	Proof []tlog.Hash `json:"proof"`
}

// proofs is the content of PROOFS.json.
type proofs struct {
	Entries []proven `json:"entries"`
}

// Entries converts audit entries to their exported form.
func Entries(log []state.AuditEntry) []Entry {
	out := make([]Entry, len(log))
	for i, e := range log {
		out[i] = Entry(e)
	}
	return out
}

func (e Entry) audit() state.AuditEntry { return state.AuditEntry(e) }

// Key is an agent's signing key. Public is the verification key.
type Key struct {
	signer note.Signer
	Public string
}

// OpenKey reads an agent's key, creating it on first use. name identifies the key's owner.
func OpenKey(file, name string) (*Key, error) {
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		text, err = newKey(file, name)
	}
	if err != nil {
		return nil, fmt.Errorf("open the key for exports: %w", err)
	}
	secret, public, _ := strings.Cut(strings.TrimSpace(string(text)), "\n")
	signer, err := note.NewSigner(secret)
	if err != nil {
		return nil, fmt.Errorf("open the key for exports: %w", err)
	}
	return &Key{signer, public}, nil
}

func newKey(file, name string) ([]byte, error) {
	plain := strings.Map(func(r rune) rune { // key names cannot contain spaces or plus signs
		if r == '+' || r <= ' ' || r > '~' {
			return '_'
		}
		return r
	}, name)
	secret, public, err := note.GenerateKey(rand.Reader, plain)
	if err != nil {
		return nil, err
	}

	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return nil, err
	}
	text := []byte(secret + "\n" + public + "\n")
	return text, durable.WriteFile(file, text, 0o600)
}

// origin returns a checkpoint's first line, which identifies the log.
func origin(cluster string) string { return "foreshadow/audit/" + cluster }

// leaf returns an entry's Merkle leaf. It hashes the chain hash, which covers the entry and all earlier ones.
func leaf(e *state.AuditEntry) tlog.Hash { return tlog.RecordHash([]byte(e.Hash)) }

func hashesOf(log []state.AuditEntry) (tlog.HashReader, error) {
	var stored []tlog.Hash
	read := tlog.HashReaderFunc(func(indexes []int64) ([]tlog.Hash, error) {
		out := make([]tlog.Hash, len(indexes))
		for i, n := range indexes {
			out[i] = stored[n]
		}
		return out, nil
	})
	for i := range log {
		more, err := tlog.StoredHashesForRecordHash(int64(i), leaf(&log[i]), read)
		if err != nil {
			return nil, fmt.Errorf("hash the audit log: %w", err)
		}
		stored = append(stored, more...)
	}
	return read, nil
}

// Prove returns the contents of PROOFS.json, with inclusion proofs for the given entries and the last one, and of
// CHECKPOINT, the signed root.
func (k *Key) Prove(cluster string, log []state.AuditEntry, which []uint64) (inLog, checkpoint []byte, err error) {
	read, err := hashesOf(log)
	if err != nil {
		return nil, nil, err
	}
	size := int64(len(log))
	root, err := tlog.TreeHash(size, read)
	if err != nil {
		return nil, nil, fmt.Errorf("hash the audit log: %w", err)
	}

	p := proofs{}
	for _, seq := range append(slices.Clip(which), uint64(size)) {
		path, err := tlog.ProveRecord(size, int64(seq)-1, read)
		if err != nil {
			return nil, nil, fmt.Errorf("prove entry %d of the audit log: %w", seq, err)
		}
		p.Entries = append(p.Entries, proven{Entry(log[seq-1]), append([]tlog.Hash{}, path...)})
	}

	if inLog, err = Canonical(p); err != nil {
		return nil, nil, err
	}
	text := fmt.Sprintf("%s\n%d\n%s\n", origin(cluster), size, root)
	checkpoint, err = note.Sign(&note.Note{Text: text}, k.signer)
	return inLog, checkpoint, err
}
