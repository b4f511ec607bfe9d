package audit

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"foreshadow/agent/governance/notice/post"
)

// file appends lines to a file. The file is reopened for each batch, so logrotate may rename or truncate it at any
// time.
type file string

func newFile(path string) (receiver, error) {
	if !filepath.IsAbs(path) {
		return nil, fmt.Errorf("%q is not an absolute path", path)
	}
	return file(path), nil
}

// pipeTimeout is the write timeout for a full pipe.
const pipeTimeout = 10 * time.Second

func (f file) take(_ context.Context, records []record) (int, error) {
	to, err := os.OpenFile(string(f), os.O_CREATE|os.O_APPEND|os.O_RDWR, 0o640)
	if err != nil {
		return 0, err
	}
	_ = to.SetWriteDeadline(time.Now().Add(pipeTimeout)) // regular files do not support deadlines
	var text []byte
	if unterminated(to) {
		text = append(text, '\n')
	}
	for _, r := range records {
		text = append(append(text, r.text...), '\n')
	}

	_, err = to.Write(text)
	if err == nil {
		err = to.Sync()
	}
	if errors.Is(err, syscall.EINVAL) { // pipes do not support fsync
		err = nil
	}
	if err = errors.Join(err, to.Close()); err != nil {
		return 0, err
	}
	return len(records), nil
}

// unterminated reports whether the last line is unterminated, as after a full disk or a crash.
func unterminated(f *os.File) bool {
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
		return false
	}
	last := make([]byte, 1)
	_, err = f.ReadAt(last, info.Size()-1)
	return err == nil && last[0] != '\n'
}

// webhook posts one entry per request.
type webhook string

func newWebhook(to string) (receiver, error) { return webhook(to), post.Check(to) }

func (w webhook) take(ctx context.Context, records []record) (int, error) {
	for i, r := range records {
		if err := post.JSON(ctx, string(w), r.text, nil); err != nil {
			return i, err
		}
	}
	return len(records), nil
}
