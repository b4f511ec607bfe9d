package cli

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	codeBlock     = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	codeSpan      = regexp.MustCompile("`[^`]*`")
	inlineLink    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	referenceLink = regexp.MustCompile(`\]\[(\w+)\]`)
	pageMention   = regexp.MustCompile(`(?:^|[^/\w])(docs/[\w/-]+\.md(?:#[\w-]+)?)`)
	pageHeading   = regexp.MustCompile(`(?m)^#+ (.*)$`)
	punctuation   = regexp.MustCompile(`[^a-z0-9 _-]`)
)

// TestDocsLinksResolve covers the links of all Markdown files, and the pages that messages, alerts and scripts name.
func TestDocsLinksResolve(t *testing.T) {
	t.Parallel()
	const root = "../.."
	names, err := filepath.Glob(root + "/*.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{".github", "agent", "cluster", "deploy", "docs", "forecast", "pgwire", "scripts", "sql"} {
		err := filepath.WalkDir(filepath.Join(root, dir), func(name string, entry fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case entry.Name() == "testdata" || entry.Name() == "__pycache__":
				return fs.SkipDir
			case entry.Type().IsRegular():
				names = append(names, name)
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	}

	for _, name := range names {
		text := read(t, name)
		if strings.HasSuffix(name, ".md") {
			checkLinks(t, name, text)
		}
		if !strings.Contains(text, "docs/") {
			continue
		}
		for _, m := range pageMention.FindAllStringSubmatch(text, -1) {
			if err := resolveLink(root+"/README.md", m[1]); err != nil {
				t.Errorf("%s names %s: %v", name, m[1], err)
			}
		}
	}
}

// checkLinks reports the links of a page whose file, heading or definition is missing.
func checkLinks(t *testing.T, file, text string) {
	t.Helper()
	prose := codeSpan.ReplaceAllString(codeBlock.ReplaceAllString(text, ""), "")
	for _, m := range inlineLink.FindAllStringSubmatch(prose, -1) {
		if err := resolveLink(file, m[1]); err != nil {
			t.Errorf("%s links to %s: %v", file, m[1], err)
		}
	}
	for _, m := range referenceLink.FindAllStringSubmatch(prose, -1) {
		if !strings.Contains(prose, "\n["+m[1]+"]: ") {
			t.Errorf("%s does not define the link [%s]", file, m[1])
		}
	}
}

// resolveLink follows a link from a page, using GitHub's names for headings. It does not check URLs.
func resolveLink(page, link string) error {
	if strings.Contains(link, "://") {
		return nil
	}
	path, anchor, _ := strings.Cut(link, "#")
	if path != "" {
		page = filepath.Join(filepath.Dir(page), path)
	}
	if anchor == "" {
		_, err := os.Stat(page)
		return err
	}

	text, err := os.ReadFile(page)
	if err != nil {
		return err
	}
	headings := pageHeading.FindAllStringSubmatch(codeBlock.ReplaceAllString(string(text), ""), -1)
	if !slices.ContainsFunc(headings, func(m []string) bool {
		return strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-") == anchor
	}) {
		return fmt.Errorf("no heading %q", anchor)
	}
	return nil
}
