// Package evidence is the form of exports that an outsider can verify: what stands in their files, how they are tied
// to the audit log and signed, and how they are judged. agent/governance/snapshots writes them, the command verify-export judges
// them. It reads no database. deploy/evidence has a second verifier, which shares nothing with this one: a change of
// the form is a new format number, and belongs in both.
package evidence

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
)

// Numbers of the form. A verifier judges no export with one that it does not know.
const (
	Format       = 1
	PolicyFormat = 2 // of snapshots that a policy approved: their requests begin with the policy's
)

// The files of an export that its manifest does not name. The manifest's own hash stands in the audit log, PROOFS.json
// proves that it does, and CHECKPOINT has the signatures.
const (
	ManifestFile   = "MANIFEST.json"
	ProofsFile     = "PROOFS.json"
	CheckpointFile = "CHECKPOINT"
)

// Files that exports have by the manifest.
const (
	RequestsFile = "requests.json" // by number, with their approvals, as package state has them
	AuditFile    = "audit.json"    // the audit log; only in its own export
	RefusalsFile = "refusals.json" // what the agent has refused, beside it
)

// What is exported.
const (
	KindSnapshot = "snapshot"
	KindAudit    = "audit"
)

// Manifest names all that an export has.
type Manifest struct {
	Format     int               `json:"format"`
	Kind       string            `json:"kind"`
	ExportedAt string            `json:"exported_at"`
	Audit      Audit             `json:"audit"`
	Files      []File            `json:"files"` // by path
	Snapshot   *Snapshot         `json:"snapshot,omitempty"`
	Versions   map[string]string `json:"versions"`

	// What Verify has found besides.
	Erased   int64    `json:"-"` // rows that were erased since
	SignedBy []string `json:"-"` // those of the wanted signers who have signed it: all of them
	Unjudged int      `json:"-"` // signatures of others, while no signers are wanted
}

// String says in a few words what was exported, and who vouches for it.
func (m *Manifest) String() string {
	text := m.contents()
	if len(m.SignedBy) > 0 {
		text += ", signed by " + strings.Join(m.SignedBy, ", ")
	}
	if m.Unjudged > 0 {
		text += fmt.Sprintf("; without --signers, signatures of others (%d) were not judged", m.Unjudged)
	}
	return text
}

func (m *Manifest) contents() string {
	s := m.Snapshot
	if s == nil {
		return fmt.Sprintf("audit log of %d entries", m.Audit.Entries[0])
	}
	rows := int64(0)
	for _, t := range s.Tables {
		rows += t.Rows
	}
	text := fmt.Sprintf("snapshot %q of database %q at %s, %d rows in %d tables", s.Name, s.Source.Database,
		s.Source.Position, rows, len(s.Tables))
	if m.Erased > 0 {
		text += fmt.Sprintf(", of which %d were erased since", m.Erased)
	}
	return text
}

// Audit says which entries of the audit log prove the export, besides that of the export itself.
type Audit struct {
	Cluster string   `json:"cluster"`
	Entries []uint64 `json:"entries"`
}

// File is a file by its path in the export, with slashes.
type File struct {
	Path   string `json:"path"`
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"`
}

// Source is a state of a database.
type Source struct {
	Database         string `json:"database"`
	SystemIdentifier string `json:"system_identifier"`
	Timeline         int32  `json:"timeline"` // that the agent followed when the snapshot was proposed
	Position         string `json:"position"`
	// of the last commit that is in it, or of the copy of the tables if none has followed; empty if that is not known
	CommitTime string `json:"commit_time"`
}

// Snapshot is a state of a database that is held.
type Snapshot struct {
	Name     string     `json:"name"`
	Request  uint64     `json:"request"`
	Source   Source     `json:"source"`
	Tables   []Table    `json:"tables"`
	Excluded []Excluded `json:"excluded"`
	Gaps     []Gap      `json:"gaps"`
}

// Table is a table's rows at that time. Hash is that of the file hashes in its folder, which has the hash of every row,
// sorted, one a line: so it does not depend on the rows' order.
type Table struct {
	Schema  string   `json:"schema"`
	Name    string   `json:"name"`
	Folder  string   `json:"folder"`
	Columns []Column `json:"columns"` // in the order of the Parquet file's
	Rows    int64    `json:"rows"`
	Hash    string   `json:"hash"`
	Note    string   `json:"note,omitempty"` // what a reader must know
}

// Column is a column; Type is PostgreSQL's.
type Column struct {
	Name string `json:"name"`
	Type string `json:"type"`
}

// Excluded is a table that the snapshot does not have. Without a name the reason is about several.
type Excluded struct {
	Schema string `json:"schema,omitempty"`
	Name   string `json:"name,omitempty"`
	Reason string `json:"reason"`
}

// Gap is a stretch of the primary's log that could not be captured.
type Gap struct {
	Table  string `json:"table,omitempty"`
	From   string `json:"from"`
	To     string `json:"to"`
	Reason string `json:"reason"`
}

// held is what the digest of a snapshot covers of a table.
type held struct {
	Schema string `json:"schema"`
	Name   string `json:"name"`
	Rows   int64  `json:"rows"`
	Hash   string `json:"hash"`
}

// Receipt is what the audit log says of a snapshot when it was made: the digest of all rows. The export has to match.
func Receipt(tables []Table) (string, error) {
	all := make([]held, len(tables))
	for i, t := range tables {
		all[i] = held{t.Schema, t.Name, t.Rows, t.Hash}
	}
	b, err := Canonical(all)
	return "digest " + hashOf(b), err
}

func hashOf(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}
