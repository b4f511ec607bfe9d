package capture

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
)

// spool stores uncommitted streamed transactions on disk, with one memory buffer each. The files need not survive a
// restart, because the primary resends unconfirmed transactions.
type spool struct {
	dir string
	txs map[uint32]*spooled
}

// spooled is one transaction's file of length-prefixed messages. first holds the offset at which each subtransaction
// begins, and begun lists the subtransactions in that order.
type spooled struct {
	f     *os.File
	w     *bufio.Writer
	size  int64
	since history.LSN // LSN of the first change
	first map[uint32]int64
	begun []uint32
}

const (
	spoolBuffer = 256 << 10
	maxMessage  = 1 << 30 // MaxAllocSize in PostgreSQL
)

// newSpool empties dir, which must not be shared. If dir is "", it creates a temporary directory.
func newSpool(dir string) (*spool, error) {
	var err error
	if dir == "" {
		dir, err = os.MkdirTemp("", "foreshadow-spool-")
	} else if err = os.RemoveAll(dir); err == nil {
		err = os.MkdirAll(dir, 0o700)
	}
	if err != nil {
		return nil, fmt.Errorf("create spool directory: %w", err)
	}
	return &spool{dir: dir, txs: map[uint32]*spooled{}}, nil
}

func (s *spool) close() {
	for xid := range s.txs {
		s.drop(xid)
	}
	_ = os.RemoveAll(s.dir)
}

func (s *spool) begin(xid uint32) error {
	if s.txs[xid] != nil {
		return nil
	}
	f, err := os.OpenFile(filepath.Join(s.dir, fmt.Sprint(xid)), os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return fmt.Errorf("spool a transaction: %w", err)
	}
	s.txs[xid] = &spooled{f: f, w: bufio.NewWriterSize(f, spoolBuffer), first: map[uint32]int64{}}
	return nil
}

func (s *spool) drop(xid uint32) {
	if t := s.txs[xid]; t != nil {
		_ = t.f.Close()
		_ = os.Remove(t.f.Name())
		delete(s.txs, xid)
	}
}

// add appends a message of sub, which is a subtransaction or the transaction itself.
func (t *spooled) add(sub uint32, kind byte, body []byte) error {
	if _, ok := t.first[sub]; !ok {
		t.first[sub] = t.size
		t.begun = append(t.begun, sub)
	}
	head := append(binary.BigEndian.AppendUint32(t.w.AvailableBuffer(), uint32(1+len(body))), kind)
	_, _ = t.w.Write(head) // the next write reports the error
	if _, err := t.w.Write(body); err != nil {
		return fmt.Errorf("spool a transaction: %w", err)
	}
	t.size += int64(len(head) + len(body))
	return nil
}

// abort removes everything since a subtransaction began, which all belongs to it or its children. Relation messages are
// kept, because the primary does not resend them.
func (t *spooled) abort(sub uint32) error {
	from, ok := t.first[sub]
	if !ok {
		return nil
	}

	var relations [][]byte
	err := t.each(from, func(m []byte) error {
		if m[0] == 'R' {
			relations = append(relations, append([]byte(nil), m...))
		}
		return nil
	})
	if err == nil {
		err = t.f.Truncate(from)
	}
	if err == nil {
		_, err = t.f.Seek(from, io.SeekStart)
	}
	if err != nil {
		return fmt.Errorf("spool a transaction: %w", err)
	}
	t.size = from
	for n := len(t.begun) - 1; n >= 0 && t.first[t.begun[n]] >= from; n-- {
		delete(t.first, t.begun[n])
		t.begun = t.begun[:n]
	}

	for _, m := range relations {
		if err := t.add(0, m[0], m[1:]); err != nil {
			return err
		}
	}
	return nil
}

// each calls f for each message from an offset. A message is valid until the next call.
func (t *spooled) each(from int64, f func([]byte) error) error {
	if err := t.w.Flush(); err != nil {
		return fmt.Errorf("spool a transaction: %w", err)
	}
	if _, err := t.f.Seek(from, io.SeekStart); err != nil {
		return fmt.Errorf("read the spool: %w", err)
	}

	r := bufio.NewReaderSize(t.f, spoolBuffer)
	var buf []byte
	for {
		var head [4]byte
		if _, err := io.ReadFull(r, head[:]); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("read the spool: %w", err)
		}
		n := int(binary.BigEndian.Uint32(head[:]))
		if n == 0 || n > maxMessage {
			return fmt.Errorf("read the spool: invalid message length %d", n)
		}
		if n <= largeMessage {
			buf = slices.Grow(buf[:0], n)
		}
		if err := readMessage(r, n, buf, f); err != nil {
			return err
		}
	}
}

// readMessage calls f with the next n bytes, which it reads into buf or, if they are many, outside Go's heap.
func readMessage(r io.Reader, n int, buf []byte, f func([]byte) error) (err error) {
	if n > largeMessage {
		if buf, err = offHeap(n); err != nil {
			return err
		}
		defer func() { _ = syscall.Munmap(buf) }()
	}
	if _, err := io.ReadFull(r, buf[:n]); err != nil {
		return fmt.Errorf("read the spool: %w", err)
	}
	return f(buf[:n])
}

// streamed spools transactions that are sent before their commit (protocol 2), and decodes them at their commit.
type streamed struct {
	d     *decoder
	spool *spool
	xid   uint32 // transaction of the open stream block
	open  bool   // inside a stream block
}

// message reports whether it handled the message. Others go to the decoder.
func (s *streamed) message(ctx context.Context, b []byte) (bool, error) {
	if len(b) == 0 {
		return false, errTruncated
	}
	r := &reader{b: b[1:]}
	switch kind := b[0]; {
	case kind == 'S':
		s.xid = r.uint32()
		if r.short {
			return true, errTruncated
		}
		s.open = true
		return true, s.spool.begin(s.xid)
	case kind == 'E':
		s.open = false
		return true, nil
	case kind == 'A':
		xid, sub := r.uint32(), r.uint32()
		if r.short {
			return true, errTruncated
		}
		return true, s.abort(xid, sub)
	case kind == 'c':
		return true, s.commit(ctx, r)
	case !s.open:
		return false, nil
	case kind == 'I' || kind == 'U' || kind == 'D' || kind == 'R' || kind == 'T' || kind == 'M' || kind == 'O':
		sub := s.xid
		if kind != 'O' {
			sub = r.uint32()
		}
		if t := s.spool.txs[s.xid]; t != nil && !r.short {
			if t.since == 0 && kind != 'R' && kind != 'O' {
				t.since = s.d.at
			}
			return true, t.add(sub, kind, r.b)
		}
		return true, errTruncated
	}
	return true, nil // types
}

func (s *streamed) abort(xid, sub uint32) error {
	if t := s.spool.txs[xid]; t != nil && xid != sub {
		return t.abort(sub)
	}
	s.spool.drop(xid)
	return nil
}

func (s *streamed) commit(ctx context.Context, r *reader) error {
	xid := r.uint32()
	r.byte() // flags
	tx, end := change.Tx{XID: xid, CommitLSN: r.lsn()}, r.lsn()
	tx.CommitTime = r.time()
	if r.short {
		return errTruncated
	}

	t := s.spool.txs[xid]
	if t == nil {
		return fmt.Errorf("commit of streamed transaction %d without its changes", xid)
	}
	defer s.spool.drop(xid)

	tx.FirstLSN = t.since
	s.d.begin(tx)
	err := t.each(0, func(m []byte) error {
		if err := s.d.message(ctx, m); err != nil {
			return err
		}
		return ctx.Err()
	})
	if err != nil {
		return err
	}
	return s.d.commit(end)
}
