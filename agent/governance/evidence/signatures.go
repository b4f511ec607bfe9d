package evidence

import (
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"

	"foreshadow/cluster/signature"
	"foreshadow/cluster/state"
	"foreshadow/cluster/textfile"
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
	b, err := textfile.Read(filepath.Clean(file))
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

// Root on the agent's host can sign with the agent's key. People therefore also sign the checkpoint, with keys that
// stay on their own machines. Each signature is a file from "ssh-keygen -Y sign", such as CHECKPOINT.alice.sig. The key
// identifies the signer; the file name is irrelevant.
const (
	signatureNamespace = "foreshadow-checkpoint@v1"
	signatureSuffix    = ".sig"
)

func isSignature(file string) bool {
	return strings.HasPrefix(file, CheckpointFile+".") && strings.HasSuffix(file, signatureSuffix) &&
		!strings.Contains(file, "/")
}

// Signers maps names to keys. A signature by any one of a person's keys is sufficient.
type Signers map[string][]string

// ReadSigners reads an OpenSSH allowed signers file, with a name and a public key per line. Patterns and options are
// rejected, because this program might interpret them differently from OpenSSH.
func ReadSigners(file string) (Signers, error) {
	b, err := os.ReadFile(filepath.Clean(file))
	if err != nil {
		return nil, &Inconclusive{"the file of signers cannot be read: " + err.Error()}
	}

	all, owner := Signers{}, map[string]string{}
	for line := range strings.Lines(string(b)) {
		words := strings.Fields(line)
		if len(words) == 0 || words[0][0] == '#' {
			continue
		}
		name := words[0]
		k, err := signature.ParseKey(strings.Join(words[1:], " "))
		switch {
		case strings.ContainsAny(name, "*?!,\""):
			return nil, &Inconclusive{fmt.Sprintf("signer %q is a pattern; list each signer on a separate line", name)}
		case err != nil:
			return nil, &Inconclusive{fmt.Sprintf("the key of signer %q cannot be used: %v", name, err)}
		}
		key := k.String()
		if before, known := owner[key]; known && before != name {
			return nil, &Inconclusive{fmt.Sprintf("signers %q and %q have the same key", before, name)}
		}
		owner[key], all[name] = name, append(all[name], key)
	}

	if len(all) == 0 {
		return nil, &Inconclusive{"there is no signer in " + file}
	}
	return all, nil
}

// checkSigners verifies that every signature file signs this checkpoint and that every required signer has signed.
func (e *export) checkSigners() error {
	if len(e.wanted.Signers) == 0 {
		e.manifest.Unjudged = len(e.signed)
		return nil
	}

	signed := map[string]bool{}
	for _, file := range e.signed {
		if info, err := os.Stat(filepath.Join(e.dir, file)); err == nil && info.Size() > signature.MaxSize {
			return invalid(file, "it is larger than %d bytes", signature.MaxSize)
		}
		text, err := e.read(file, nil)
		if err != nil {
			return err
		}
		key, err := signature.Verify(string(text), signatureNamespace, string(e.checkpoint))
		if err != nil {
			return invalid(file, "%v", err)
		}
		signed[key.String()] = true
	}

	for _, name := range slices.Sorted(maps.Keys(e.wanted.Signers)) {
		if !slices.ContainsFunc(e.wanted.Signers[name], func(key string) bool { return signed[key] }) {
			return &Inconclusive{"it is not signed by " + name}
		}
		e.manifest.SignedBy = append(e.manifest.SignedBy, name)
	}
	return nil
}

// checkAfter verifies that the audit log extends the older checkpoint.
func (e *export) checkAfter() error {
	if e.wanted.After == "" {
		return nil
	}
	raw, err := os.ReadFile(filepath.Clean(e.wanted.After))
	if err != nil {
		return &Inconclusive{"the older checkpoint cannot be read: " + err.Error()}
	}
	old, err := e.readTree(e.wanted.After, raw)
	if err != nil {
		return err
	}
	if old.size > e.tree.size {
		return invalid(CheckpointFile, "the audit log has %d entries, fewer than %d at the older checkpoint",
			e.tree.size, old.size)
	}
	root, err := e.rootAt(old.size)
	if err == nil && root != old.root {
		err = invalid(CheckpointFile, "the audit log does not continue the older checkpoint: it was rewritten")
	}
	return err
}

// rootAt returns the root that the log had at the given size.
func (e *export) rootAt(size int64) (tlog.Hash, error) {
	if size <= int64(len(e.log)) {
		read, err := hashesOf(e.log[:size])
		if err != nil {
			return tlog.Hash{}, err
		}
		return tlog.TreeHash(size, read)
	}
	for i := range e.entries {
		if one := e.entries[i].audit(); one.Seq == uint64(size) {
			return rootBefore(leaf(&one), size-1, e.tree.size, e.entries[i].Proof), nil
		}
	}
	return tlog.Hash{}, &Inconclusive{"it has no proof that its audit log continues the older checkpoint; EXPORT AUDIT has"}
}

// rootBefore computes the root of the tree that ended at leaf n, from the leaf's inclusion proof in a larger tree. The
// hashes to the left of the leaf are the same in both trees; those to the right came later.
func rootBefore(leaf tlog.Hash, n, size int64, proof []tlog.Hash) tlog.Hash {
	if len(proof) == 0 {
		return leaf
	}
	half := int64(1)
	for half*2 < size {
		half *= 2
	}
	last := len(proof) - 1
	if n < half {
		return rootBefore(leaf, n, half, proof[:last])
	}
	return tlog.NodeHash(proof[last], rootBefore(leaf, n-half, size-half, proof[:last]))
}
