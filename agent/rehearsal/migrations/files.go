package migrations

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// file is a file below Options.Path, or that path itself.
type file struct {
	path     string // absolute
	relative string // to Options.Path, with slashes
	content  string // undecoded; empty until read is called
	isRead   bool

	isBrokenLink bool
}

func (f *file) base() string { return filepath.Base(f.path) }

func (f *file) directory() string { return filepath.Dir(f.path) }

func (f *file) isSQL() bool { return strings.EqualFold(filepath.Ext(f.path), ".sql") }

func (f *file) isProgram() bool { return programExtension.MatchString(f.path) }

func (f *file) read() (string, error) {
	if !f.isRead {
		content, err := os.ReadFile(f.path)
		if err != nil {
			return "", fmt.Errorf("read migrations: %w", err)
		}
		f.content = string(content)
		f.isRead = true
	}
	return f.content, nil
}

// at returns the path with the line number of a byte offset in the file's text.
func (f *file) at(text string, offset int) string {
	return fmt.Sprintf("%s:%d", f.path, 1+strings.Count(text[:offset], "\n"))
}

// listFiles finds all files, and reads those that contain SQL, because they reveal the tool.
func (r *reader) listFiles() (err error) {
	if r.Path, err = filepath.Abs(r.Path); err != nil {
		return err
	}
	if isChangelog(&file{path: r.Path}) { // it includes files from its directory
		r.changelog = r.Path
		r.Path = filepath.Dir(r.Path)
	}
	info, err := os.Stat(r.Path)
	if err != nil {
		return fmt.Errorf("read migrations: %w", err)
	}

	r.isSingle = !info.IsDir()
	if r.isSingle {
		r.files = []*file{{path: r.Path, relative: filepath.Base(r.Path)}}
	} else if err := r.listDirectory("", []fs.FileInfo{info}); err != nil {
		return fmt.Errorf("read migrations: %w", err)
	}

	for _, f := range r.files {
		if f.isSQL() || r.isSingle {
			if _, err := f.read(); err != nil && r.isSingle { // otherwise, the error recurs if the file is selected
				return err
			}
		}
	}
	return nil
}

// listDirectory adds the files below a directory, following symbolic links. ancestors includes the directory itself.
func (r *reader) listDirectory(prefix string, ancestors []fs.FileInfo) error {
	entries, err := os.ReadDir(filepath.Join(r.Path, prefix))
	if err != nil {
		return err
	}

	for _, entry := range entries {
		f := &file{path: filepath.Join(r.Path, prefix, entry.Name()), relative: prefix + entry.Name()}
		if strings.HasPrefix(entry.Name(), ".") { // such as the resource forks of macOS
			if f.isSQL() {
				r.skip(f.relative, "hidden file")
			}
			continue
		}

		info, err := os.Stat(f.path)
		f.isBrokenLink = err != nil
		switch {
		case f.isBrokenLink || info.Mode().IsRegular():
			r.files = append(r.files, f)
		case !info.IsDir() || entry.Type()&fs.ModeSymlink != 0 && r.isListedElsewhere(f.path, info, ancestors):
		default:
			if err := r.listDirectory(f.relative+"/", append(ancestors, info)); err != nil {
				return err
			}
		}
	}
	return nil
}

// isListedElsewhere reports whether a link leads back to an ancestor or to a visible directory below Options.Path, as
// a link named latest does. Its migrations would run twice.
func (r *reader) isListedElsewhere(link string, target fs.FileInfo, ancestors []fs.FileInfo) bool {
	if slices.ContainsFunc(ancestors, func(a fs.FileInfo) bool { return os.SameFile(a, target) }) {
		return true
	}

	root, _ := filepath.EvalSymlinks(r.Path) // both paths were just followed
	resolved, _ := filepath.EvalSymlinks(link)
	relative, err := filepath.Rel(root, resolved)
	return err == nil && !strings.HasPrefix(relative, ".")
}
