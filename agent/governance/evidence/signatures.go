package evidence

import (
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"

	"foreshadow/cluster/state"
)

// signedTree is the Merkle tree that a checkpoint describes.
type signedTree struct {
	size int64
	root tlog.Hash
}

func (t signedTree) has(e *state.AuditEntry, proof tlog.RecordProof) bool {
	return e.Seq > 0 && e.Seq <= uint64(t.size) &&
		tlog.CheckRecord(proof, t.size, t.root, int64(e.Seq)-1, leaf(e)) == nil
}

// readTree parses a checkpoint of the export's audit log.
func (e *export) readTree(file string, raw []byte) (t signedTree, err error) {
	text, _, _ := strings.Cut(string(raw), "\n\n")
	lines := strings.Split(text, "\n")
	if len(lines) != 3 || lines[0] != origin(e.manifest.Audit.Cluster) {
		return t, invalid(file, "it is of another log")
	}
	if t.size, err = strconv.ParseInt(lines[1], 10, 64); err == nil {
		t.root, err = tlog.ParseHash(lines[2])
	}
	if err != nil || t.size < 1 || fmt.Sprint(t.size) != lines[1] || t.root.String() != lines[2] {
		return t, invalid(file, "it is not in canonical form")
	}
	return t, nil
}

// checkSignatures requires a signature from every given key, and no others.
func (e *export) checkSignatures() error {
	keys := e.wanted.Keys
	if len(keys) == 0 {
		return &Inconclusive{"nothing in it is broken, but without a key nobody can tell who made it; give one with --key"}
	}
	verifiers := make([]note.Verifier, len(keys))
	for i, k := range keys {
		v, err := note.NewVerifier(k)
		if err != nil {
			return &Inconclusive{"a key cannot be read: " + err.Error()}
		}
		verifiers[i] = v
	}
	n, err := note.Open(e.checkpoint, note.VerifierList(verifiers...))
	var unknown *note.UnverifiedNoteError
	var wrong *note.InvalidSignatureError
	switch {
	case errors.As(err, &unknown):
		n = unknown.Note
	case errors.As(err, &wrong):
		return invalid(CheckpointFile, "it was not signed by %s", wrong.Name)
	case err != nil:
		return invalid(CheckpointFile, "it is not in canonical form")
	}
	if len(n.UnverifiedSigs) > 0 {
		return &Inconclusive{"the key of " + n.UnverifiedSigs[0].Name + ", who signed it, is not among the keys given"}
	}
	for _, v := range verifiers {
		if !slices.ContainsFunc(n.Sigs, func(s note.Signature) bool { return s.Name == v.Name() && s.Hash == v.KeyHash() }) {
			return &Inconclusive{"it is not signed by " + v.Name()}
		}
	}
	again := n.Text + "\n"
	for _, s := range n.Sigs {
		b, _ := base64.StdEncoding.DecodeString(s.Base64) // already validated by note.Open
		again += "— " + s.Name + " " + base64.StdEncoding.EncodeToString(b) + "\n"
	}
	if again != string(e.checkpoint) {
		return invalid(CheckpointFile, "its signatures are not in canonical form")
	}
	if !slices.Contains(keys, e.madeWith) {
		return invalid(CheckpointFile, "the export was made with another key")
	}
	return nil
}

// ReadKeys reads a file with one public key per line.
func ReadKeys(file string) (keys []string, err error) {
	b, err := os.ReadFile(filepath.Clean(file))
	if err != nil {
		return nil, &Inconclusive{"the file of keys cannot be read: " + err.Error()}
	}
	for line := range strings.Lines(string(b)) {
		if k := strings.TrimSpace(line); k != "" && !slices.Contains(keys, k) {
			keys = append(keys, k)
		}
	}
	if len(keys) == 0 {
		return nil, &Inconclusive{"there is no key in " + file}
	}
	return keys, nil
}
