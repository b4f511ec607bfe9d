package evidence

import (
	"fmt"
	"io/fs"
	"path/filepath"

	"foreshadow/cluster/durable"
	"foreshadow/cluster/state"
	verifier "foreshadow/deploy/evidence"
)

// VerifierFile is the standalone verifier included in every export.
const VerifierFile = "verify_export.py"

// Seal completes an export by adding the requests, the manifest and the proofs to dir, and returns the manifest's hash.
// attest records that hash in the audit log and returns the log up to that entry. The directory must not change
// afterward.
func Seal(
	dir string, m *Manifest, requests []state.Request, k *Key, attest func(hash string) ([]state.AuditEntry, error),
) (string, error) {
	text, err := Canonical(requests)
	if err == nil {
		err = durable.WriteFile(filepath.Join(dir, RequestsFile), text, 0o600)
	}
	if err == nil {
		err = durable.WriteFile(filepath.Join(dir, VerifierFile), verifier.Verifier, 0o600)
	}
	if err != nil {
		return "", fmt.Errorf("write the requests of an export: %w", err)
	}
	m.Format = Format
	if m.Kind == KindSnapshot && len(requests) > 1 {
		m.Format = PolicyFormat
	}
	if m.Files, err = describeAll(dir); err != nil {
		return "", fmt.Errorf("read the files of an export: %w", err)
	}
	if text, err = Canonical(m); err != nil {
		return "", err
	}
	hash := hashOf(text)
	log, err := attest(hash)
	if err != nil {
		return "", err
	}
	inLog, checkpoint, err := k.Prove(m.Audit.Cluster, log, m.Audit.Entries)
	if err != nil {
		return "", err
	}
	for name, text := range map[string][]byte{ManifestFile: text, ProofsFile: inLog, CheckpointFile: checkpoint} {
		if err := durable.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			return "", fmt.Errorf("write %s: %w", name, err)
		}
	}
	return hash, nil
}

func describeAll(dir string) (files []File, err error) {
	err = filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		short, err := filepath.Rel(dir, name)
		if err != nil {
			return err
		}
		f, err := Describe(name, filepath.ToSlash(short))
		files = append(files, f)
		return err
	})
	Sort(files)
	return files, err
}
