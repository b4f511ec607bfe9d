package archive

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"foreshadow/agent/shadow/table"
	"foreshadow/sql/sqlerr"
)

// Values stores the large values that rows reference, in files in the segment directory. A file holds the values, then
// an index with each value's SHA-256, offset and size, then the SHA-256 of the index.
//
// Files are memory-mapped, so values use only reclaimable memory. Each value is first verified with an ordinary read,
// because a disk error in a mapped page would kill the process. A lost or damaged file fails only reads of its values.
type Values struct {
	o *Options

	mu         sync.Mutex
	files      map[string]*valueFile
	lastNumber int
	at         map[[sha256.Size]byte][]*span // several files can contain the same value
	readers    map[*reader]bool
	mapped     map[int]*valueFile // by n
	secret     string             // prefix of every receipt
	left       bool               // no new readers will start
}

// valueFile is a file of large values. It stays mapped until all readers that may use it have finished.
type valueFile struct {
	File
	n      int // order of arrival
	mapped []byte
	held   int  // number of active readers that began before it was dropped
	lost   bool // some of its values cannot be read
}

// span locates a value in a file.
type span struct {
	entry
	in       *valueFile
	verified atomic.Bool // the checksum has been verified
}

// reader is an active Reading. left lists the files dropped since it began.
type reader struct{ left []*valueFile }

const (
	valuesName  = "values-"
	indexEntry  = sha256.Size + 8 + 8
	valuesSmall = 64 << 20 // a checkpoint combines files below this size
)

// Large reports whether a file holds large values. The rest of the history does not depend on such a file.
func (f *File) Large() bool { return strings.HasPrefix(f.Name, valuesName) }

func newValues(o *Options) *Values {
	return &Values{o: o, files: map[string]*valueFile{}, at: map[[sha256.Size]byte][]*span{},
		readers: map[*reader]bool{}, mapped: map[int]*valueFile{}, secret: rand.Text()}
}

// entry is the index entry of a value. A file stores its fields in big-endian order.
type entry struct {
	Sum      [sha256.Size]byte
	At, Size int64
}

var errDamaged = errors.New("it is damaged")

// isLoss reports whether an error means permanent damage to the file.
func isLoss(err error) bool {
	return errors.Is(err, errDamaged) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, io.EOF) || errors.Is(err, syscall.EIO)
}

func (v *Values) index(f *File) ([]entry, error) {
	h, err := os.Open(filepath.Join(v.o.Dir, f.Name))
	if err != nil {
		return nil, fmt.Errorf("read large values: %w", err)
	}
	defer h.Close()
	b := make([]byte, f.Rows*indexEntry+sha256.Size)
	if _, err := h.ReadAt(b, f.Bytes-int64(len(b))); err != nil {
		return nil, fmt.Errorf("read large values in %s: %w", f.Name, err)
	}
	b, sum := b[:f.Rows*indexEntry], b[f.Rows*indexEntry:]
	if now := sha256.Sum256(b); !bytes.Equal(now[:], sum) {
		return nil, fmt.Errorf("read large values in %s: %w", f.Name, errDamaged)
	}
	all := make([]entry, f.Rows)
	_, err = binary.Decode(b, binary.BigEndian, all)
	return all, err
}

func (v *Values) open(files []File) error {
	for _, f := range files {
		all, err := v.index(&f)
		if err != nil && !isLoss(err) {
			return err
		}
		v.add(f, all)
		if err != nil {
			v.lose(f.Name, err)
		}
	}
	return nil
}

// add registers a file's values, replacing any earlier registration of the file.
func (v *Values) add(f File, all []entry) {
	v.mu.Lock()
	defer v.mu.Unlock()
	old := v.files[f.Name]
	v.lastNumber++
	in := &valueFile{File: f, n: v.lastNumber}
	v.files[f.Name] = in
	for _, e := range all {
		v.at[e.Sum] = append(v.at[e.Sum], &span{entry: e, in: in})
	}
	if old != nil {
		v.retire(old)
	}
}

// lose marks a file as unreadable. It stays in the manifest, because object storage may have a copy.
func (v *Values) lose(name string, err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if f := v.files[name]; f != nil && !f.lost {
		f.lost = true
		v.o.Log.Error("large values are lost, unless the object storage has them; statements that read them fail", "file",
			filepath.Join(v.o.Dir, name), "error", err)
	}
}

// Lost lists the files that are partly or wholly unreadable.
func (v *Values) Lost() (files []File) {
	return slices.DeleteFunc(v.List(), func(f File) bool { return !v.isLost(f.Name) })
}

func (v *Values) isLost(name string) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	f := v.files[name]
	return f != nil && f.lost
}

// Check verifies a file and reports whether it is lost.
func (v *Values) Check(f *File) (lost bool) {
	var reading *fs.PathError
	if err := f.Verify(v.o.Dir); err != nil && (isLoss(err) || !errors.As(err, &reading)) {
		v.lose(f.Name, err)
	}
	return v.isLost(f.Name)
}

// Found registers a lost file that has been restored.
func (v *Values) Found(f File) error {
	all, err := v.index(&f)
	if err == nil {
		v.add(f, all)
		v.o.Log.Info("lost large values were restored", "file", filepath.Join(v.o.Dir, f.Name))
	}
	return err
}

// List returns all value files in order of arrival.
func (v *Values) List() (all []File) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, f := range slices.SortedFunc(maps.Values(v.files), func(a, b *valueFile) int { return a.n - b.n }) {
		all = append(all, f.File)
	}
	return all
}

// known filters out dropped files.
func (v *Values) known(files []File) []File {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.DeleteFunc(files, func(f File) bool { return v.files[f.Name] == nil })
}

// Reading keeps the results of Value valid until done is called.
func (v *Values) Reading() (done func()) {
	r := &reader{}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.readers[r] = true
	return sync.OnceFunc(func() {
		v.mu.Lock()
		defer v.mu.Unlock()
		delete(v.readers, r)
		if len(v.readers) == 0 {
			for _, f := range v.mapped { // frees the pages; a later access reads them from disk again
				_ = unix.Madvise(f.mapped, unix.MADV_DONTNEED)
			}
			v.unmap()
		}
		for _, f := range r.left {
			if f.held--; f.held == 0 {
				v.remove(f)
			}
		}
	})
}

// leave unmaps the files after the last reader, because another Values has taken them over.
func (v *Values) leave() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.left = true
	v.unmap()
}

// unmap completes leave if there are no readers. The caller holds mu.
func (v *Values) unmap() {
	if !v.left || len(v.readers) > 0 {
		return
	}
	for _, f := range v.mapped {
		_ = syscall.Munmap(f.mapped)
		f.mapped = nil
	}
	clear(v.mapped)
}

// drop removes a file once all current readers have finished.
func (v *Values) drop(name string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if f := v.files[name]; f != nil {
		delete(v.files, name)
		v.retire(f)
	}
}

// retire performs drop for a file that is no longer in v.files. The caller holds mu.
func (v *Values) retire(f *valueFile) {
	f.held = len(v.readers)
	for r := range v.readers {
		r.left = append(r.left, f)
	}
	if f.held == 0 {
		v.remove(f)
	}
}

// remove deletes a file, unless a newer one has its name. The caller holds mu.
func (v *Values) remove(f *valueFile) {
	all, _ := v.index(&f.File) // stale entries of an unreadable file are harmless
	for _, e := range all {
		left := slices.DeleteFunc(slices.Clone(v.at[e.Sum]), func(s *span) bool { return s.in == f })
		v.at[e.Sum] = left
		if len(left) == 0 {
			delete(v.at, e.Sum)
		}
	}
	if f.mapped != nil {
		delete(v.mapped, f.n)
		_ = syscall.Munmap(f.mapped)
	}
	if v.files[f.Name] == nil {
		_ = os.Remove(filepath.Join(v.o.Dir, f.Name))
	}
}

// Value returns a large value, which must not be modified. The error for a lost value embeds an SQLSTATE.
func (v *Values) Value(r table.Reference) ([]byte, error) {
	v.mu.Lock()
	copies := v.at[r.Sum]
	v.mu.Unlock()
	for _, s := range copies {
		value, err := v.read(s)
		if err == nil {
			return value, nil
		}
		if !isLoss(err) {
			return nil, fmt.Errorf("read a large value: %w", err)
		}
		v.lose(s.in.Name, err)
	}
	return nil, fmt.Errorf("FS%s:a value of %d bytes cannot be read: its file is missing or damaged", sqlerr.DataCorrupted,
		r.Size)
}

func (v *Values) read(s *span) ([]byte, error) {
	if !s.verified.Load() {
		if err := v.compare(s); err != nil {
			return nil, err
		}
		s.verified.Store(true)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if s.in.mapped == nil {
		h, err := os.Open(filepath.Join(v.o.Dir, s.in.Name))
		if err != nil {
			return nil, err
		}
		defer h.Close()
		if s.in.mapped, err = syscall.Mmap(int(h.Fd()), 0, int(s.in.Bytes), syscall.PROT_READ, syscall.MAP_SHARED); err != nil {
			return nil, err
		}
		v.mapped[s.in.n] = s.in
	}
	return s.in.mapped[s.At : s.At+s.Size : s.At+s.Size], nil
}

func (v *Values) compare(s *span) error {
	h, err := os.Open(filepath.Join(v.o.Dir, s.in.Name))
	if err != nil {
		return err
	}
	defer h.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, io.NewSectionReader(h, s.At, s.Size)); err != nil {
		return err
	}
	if !bytes.Equal(sum.Sum(nil), s.Sum[:]) {
		return errDamaged
	}
	return nil
}

// Receipt returns a short token that represents a value in a mapped file, or nil for any other value.
func (v *Values) Receipt(value []byte) []byte {
	if len(value) == 0 {
		return nil
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	at := uintptr(unsafe.Pointer(unsafe.SliceData(value)))
	for n, f := range v.mapped {
		if from := uintptr(unsafe.Pointer(unsafe.SliceData(f.mapped))); at >= from && at < from+uintptr(len(f.mapped)) {
			return fmt.Appendf(nil, "%s%016x%016x%016x", v.secret, n, at-from, len(value))
		}
	}
	return nil
}

// Redeem returns the value for a receipt, or nil if the input is no receipt. The value is valid during the Reading.
func (v *Values) Redeem(receipt []byte) []byte {
	if len(receipt) != len(v.secret)+3*16 || string(receipt[:len(v.secret)]) != v.secret {
		return nil
	}
	var n, at, size int
	if _, err := fmt.Sscanf(string(receipt[len(v.secret):]), "%16x%16x%16x", &n, &at, &size); err != nil {
		return nil
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.mapped[n].mapped[at : at+size : at+size]
}
