package postgres

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// copyFile copies a file and preserves its holes; sampled instances have many. Linux shares the blocks of both files if
// the file system supports it.
func copyFile(from, to string) error {
	if done, err := copySmall(from, to); done || err != nil {
		return err
	}
	in, err := os.Open(from)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(copyData(out, in), out.Close())
}

// copySmall copies a file that fits into one buffer, filling its holes; done is false for larger files. A schema of
// 10,000 tables has 40,000 small files, and os.File would make three times as many system calls.
func copySmall(from, to string) (done bool, err error) {
	in, err := unix.Open(from, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return true, nil
	}
	if err != nil {
		return false, &fs.PathError{Op: "open", Path: from, Err: err}
	}
	defer func() { _ = unix.Close(in) }()

	var buf [16 << 10]byte
	n, err := unix.Read(in, buf[:])
	if err != nil || n == len(buf) {
		return false, err
	}

	out, err := unix.Open(to, unix.O_CREAT|unix.O_WRONLY|unix.O_TRUNC|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return false, &fs.PathError{Op: "create", Path: to, Err: err}
	}
	if n > 0 {
		var written int
		if written, err = unix.Write(out, buf[:n]); err == nil && written < n {
			err = &fs.PathError{Op: "write", Path: to, Err: io.ErrShortWrite} // the disk is full
		}
	}
	return true, errors.Join(err, unix.Close(out))
}

// copyData copies each data extent of a file. A file system without holes reports one extent.
func copyData(out, in *os.File) error {
	for end := int64(0); ; {
		start, err := in.Seek(end, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) { // no data follows
			size, err := in.Seek(0, io.SeekEnd)
			return errors.Join(err, out.Truncate(size))
		}
		if err == nil {
			end, err = in.Seek(start, unix.SEEK_HOLE)
		}
		if err == nil {
			_, err = in.Seek(start, io.SeekStart)
		}
		if err == nil {
			_, err = out.Seek(start, io.SeekStart)
		}
		if err == nil {
			_, err = io.CopyN(out, in, end-start)
		}
		if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, unix.ENXIO) { // a running server may truncate the file
			return err
		}
	}
}

const (
	blockSize   = 8 << 10
	compareSize = 32 * blockSize // is read at once
)

// patchFile makes a file equal to the first size bytes of another, and writes only the blocks that differ. It skips the
// holes that both have.
func patchFile(ctx context.Context, from, to string, size int64) error {
	in, err := os.Open(from)
	if errors.Is(err, fs.ErrNotExist) {
		return os.Remove(to)
	}
	if err != nil {
		return err
	}
	defer in.Close()

	out, err := os.OpenFile(to, os.O_RDWR|unix.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	if err = out.Truncate(size); err == nil {
		err = patchData(ctx, out, in, size)
	}
	return errors.Join(err, out.Close())
}

func patchData(ctx context.Context, out, in *os.File, size int64) error {
	wantBuffer := make([]byte, min(size, compareSize))
	haveBuffer := make([]byte, min(size, compareSize))
	for offset := int64(0); ctx.Err() == nil; offset += compareSize {
		offset = min(nextData(in, offset, size), nextData(out, offset, size))
		if offset >= size {
			return nil
		}

		length := min(size-offset, compareSize)
		want, have := wantBuffer[:length], haveBuffer[:length]
		if err := errors.Join(readPadded(in, want, offset), readPadded(out, have, offset)); err != nil {
			return err
		}
		for start := int64(0); start < length; start += blockSize {
			end := min(start+blockSize, length)
			if bytes.Equal(want[start:end], have[start:end]) {
				continue
			}
			if err := restoreBlock(out, in, want[start:end], offset+start); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}

// restoreBlock writes a block of the original. If the original has a hole there, it makes one if the file system can.
func restoreBlock(out, in *os.File, block []byte, offset int64) error {
	length := int64(len(block))
	isHole := bytes.Count(block, []byte{0}) == len(block) && nextData(in, offset, offset+length) >= offset+length
	if isHole && unix.Fallocate(int(out.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, offset, length) == nil {
		return nil
	}
	_, err := out.WriteAt(block, offset)
	return err
}

// nextData returns the first position from offset on that may not be in a hole, or else size.
func nextData(f *os.File, offset, size int64) int64 {
	start, err := f.Seek(offset, unix.SEEK_DATA)
	if errors.Is(err, unix.ENXIO) {
		return size
	}
	return max(offset, start) // start is 0 after other errors
}

// readPadded reads zeros after the end of a file, which a running server may have truncated.
func readPadded(f *os.File, buffer []byte, offset int64) error {
	n, err := f.ReadAt(buffer, offset)
	if errors.Is(err, io.EOF) {
		clear(buffer[n:])
		return nil
	}
	return err
}
