package snapshots

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"foreshadow/agent/governance/evidence"
	"foreshadow/agent/shadow/table"
	"foreshadow/cluster/durable"
	"foreshadow/cluster/state"
	"foreshadow/sql/sqlerr"
)

// maxRemoved limits the hashes of erased rows in a record, which must fit into one message between agents.
const maxRemoved = 100_000

// Erasure is an approved ERASE.
type Erasure struct {
	Request  state.Request
	Tables   []*table.Table
	Columns  []string               // every name that an erased column has had; nil if rows are erased
	Requests func() []state.Request // includes those of the retained snapshots
}

// Covers reports whether a snapshot's table can have rows of some stored tables.
func Covers(p evidence.Planned, tables []*table.Table) bool {
	return slices.ContainsFunc(tables, func(t *table.Table) bool { return t.OID == p.OID || !p.Only && t.Parts.Had(p.OID) })
}

// Preserve calls erase, and keeps the rest of each snapshot verifiable. The erasure's receipt must begin with the result.
// It can be repeated after an interruption. Statements on the database's snapshots wait until it returns.
func (k *Keeper) Preserve(ctx context.Context, e Erasure, erase func() error) (receiptPrefix string, err error) {
	unlock, err := k.lock(ctx, e.Request.Target.Source, exclusive)
	if err != nil {
		return "", err
	}
	defer unlock()

	var held []*snapshot
	for _, r := range e.Requests() {
		if r.Kind != state.CreateSnapshot || r.Target.Source != e.Request.Target.Source {
			continue
		}
		s, err := k.prepare(ctx, r, e)
		if err != nil {
			return "", fmt.Errorf("hash snapshot %q: %w", r.Target.Name, err)
		}
		if s != nil {
			held = append(held, s)
		}
	}

	if err := erase(); err != nil {
		return "", err
	}
	return k.finish(ctx, held)
}

// prepare stores a pending amendment for each table that an erasure can change. It returns nil if the snapshot has no
// such table, or if this agent has no record of it.
func (k *Keeper) prepare(ctx context.Context, r state.Request, e Erasure) (*snapshot, error) {
	s, err := k.open(r)
	if err != nil {
		return nil, err
	}
	affected := slices.ContainsFunc(s.plan.Tables, func(p evidence.Planned) bool { return Covers(p, e.Tables) })
	if !affected || !k.load(s) {
		return nil, nil
	}

	if err := k.settle(ctx, s); err != nil {
		return nil, err
	}
	if err := k.saveSettled(s); err != nil {
		return nil, err
	}

	for i, p := range s.plan.Tables {
		if !Covers(p, e.Tables) {
			continue
		}
		a := amendment{Table: i, Request: e.Request.ID, RequestHash: e.Request.Hash, Columns: e.Columns}
		err := k.o.Sparing(ctx, func(ctx context.Context) error { return k.hashBefore(ctx, s, &a) })
		if slices.Contains(unreadable, sqlerr.Code(err)) {
			continue
		}
		if err != nil {
			return nil, err
		}
		s.Amendments = append(s.Amendments, a)
	}
	return s, k.save(s)
}

// unreadable lists the errors of a table that cannot be verified anyway, and so must not prevent an erasure.
var unreadable = []string{sqlerr.SnapshotTooOld, sqlerr.UndefinedTable, sqlerr.FeatureNotSupported, sqlerr.DataCorrupted}

// hashBefore stores what settle needs. If the table is already different, the amendment stays without effect.
func (k *Keeper) hashBefore(ctx context.Context, s *snapshot, a *amendment) error {
	p := s.plan.Tables[a.Table]
	want := s.expect(a.Table)
	verify := func(to io.Writer) error {
		_, hash, err := s.hash(ctx, p, hashing{removed: want.removed, to: to})
		a.Pending = hash == want.hash
		return err
	}

	if a.Columns == nil {
		if err := os.MkdirAll(k.pendingDir(s.id), 0o700); err != nil {
			return err
		}
		return replaceBuffered(k.pendingFile(s.id, a.Table), verify)
	}

	_, others, err := s.hash(ctx, p, hashing{omitted: a.Columns})
	if err != nil {
		return err
	}
	a.OtherColumns = others
	return verify(io.Discard)
}

// finish stores the effects of an erasure, and returns the prefix of its receipt.
func (k *Keeper) finish(ctx context.Context, held []*snapshot) (receiptPrefix string, err error) {
	var digests []string
	for _, s := range held {
		if err := k.settle(ctx, s); err != nil {
			return "", err
		}
		if s.proof, err = k.proveDigest(ctx, s); err != nil {
			return "", err
		}
		if s.proof.unfinished == 0 {
			continue
		}

		line, err := evidence.DigestLine(s.id, s.amendedTables())
		if err != nil {
			return "", err
		}
		digests = append(digests, line)
		receiptPrefix = evidence.ReceiptPrefix(digests)
	}

	for _, s := range held {
		for i, a := range slices.Backward(s.Amendments) {
			if s.proof.unfinished != 0 && a.Hash != "" {
				s.Amendments[i].Digests = digests
				break
			}
		}
		if err := k.saveSettled(s); err != nil {
			return "", err
		}
	}
	return receiptPrefix, nil
}

// settle determines the effect of the pending amendments, in memory. It discards the amendments of erasures that the
// history lacks, because they found nothing or the history was restored.
func (k *Keeper) settle(ctx context.Context, s *snapshot) error {
	stored := s.Amendments
	s.Amendments = nil
	for _, a := range stored {
		if !slices.ContainsFunc(s.erasures(a.Table), func(e table.Erased) bool { return e.Hash == a.RequestHash }) {
			continue
		}

		var err error
		if a.Pending && a.Columns != nil {
			err = s.settleColumn(ctx, &a)
		} else if a.Pending {
			err = k.settleRows(ctx, s, &a)
		}
		if errors.Is(err, fs.ErrNotExist) { // another agent began the erasure
			continue
		}
		if err != nil {
			return err
		}

		a.Pending = false
		a.OtherColumns = ""
		s.Amendments = append(s.Amendments, a)
	}
	return nil
}

// settleColumn gives a table a new hash if the erased column has changed, and nothing else has.
func (s *snapshot) settleColumn(ctx context.Context, a *amendment) error {
	p := s.plan.Tables[a.Table]
	want := s.expect(a.Table)
	if _, hash, err := s.hash(ctx, p, hashing{removed: want.removed}); err != nil || hash == want.hash {
		return err
	}

	_, others, err := s.hash(ctx, p, hashing{omitted: a.Columns})
	if err != nil || others != a.OtherColumns {
		return err
	}
	a.Rows, a.Hash, err = s.hash(ctx, p, hashing{})
	return err
}

// settleRows finds the earlier hashes that a table no longer has. If they are too many, it gives the table a new hash.
func (k *Keeper) settleRows(ctx context.Context, s *snapshot, a *amendment) error {
	f, err := os.Open(k.pendingFile(s.id, a.Table))
	if err != nil {
		return err
	}
	defer f.Close()

	sum := sha256.New()
	diff := &hashDifference{before: bufio.NewScanner(io.TeeReader(f, sum))}
	p := s.plan.Tables[a.Table]
	want := s.expect(a.Table)
	if _, _, err := s.hash(ctx, p, hashing{removed: want.removed, to: diff}); err != nil {
		return err
	}
	diff.skipTo("")
	if err := diff.before.Err(); err != nil {
		return err
	}
	if diff.added || hex.EncodeToString(sum.Sum(nil)) != want.hash {
		return nil
	}

	total := len(diff.missing)
	for _, earlier := range s.Amendments {
		total += len(earlier.Removed)
	}
	if total <= k.maxRemoved {
		a.Removed = diff.missing
		return nil
	}
	a.Rows, a.Hash, err = s.hash(ctx, p, hashing{})
	return err
}

// hashDifference compares the output of writeHashes with an earlier one.
type hashDifference struct {
	before  *bufio.Scanner
	missing []string // at most maxRemoved + 1
	added   bool
}

func (d *hashDifference) Write(line []byte) (int, error) {
	if !d.skipTo(string(line[:len(line)-1])) {
		d.added = true
	}
	return len(line), nil
}

// skipTo records the earlier hashes up to one as missing, and reports whether it found that one.
func (d *hashDifference) skipTo(hash string) bool {
	for d.before.Scan() {
		if d.before.Text() == hash {
			return true
		}
		if len(d.missing) <= maxRemoved {
			d.missing = append(d.missing, d.before.Text())
		}
	}
	return false
}

// pendingDir has the hashes of a snapshot's rows from before an unfinished erasure.
func (k *Keeper) pendingDir(id uint64) string {
	return filepath.Join(k.o.Dir, fmt.Sprintf("snapshot-%d.erasing", id))
}

func (k *Keeper) pendingFile(id uint64, table int) string {
	return filepath.Join(k.pendingDir(id), fmt.Sprint(table))
}

func (k *Keeper) save(s *snapshot) error {
	if len(s.Amendments) > 0 {
		s.Version = amendedVersion
	}
	return durable.WriteJSON(k.file(s.id), s.record)
}

func (k *Keeper) saveSettled(s *snapshot) error {
	if err := k.save(s); err != nil {
		return err
	}
	return os.RemoveAll(k.pendingDir(s.id))
}
