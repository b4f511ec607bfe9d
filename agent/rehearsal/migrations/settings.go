package migrations

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"foreshadow/sql/sqlerr"
)

var (
	settingLine = regexp.MustCompile(`^\s*([\w.-]+)\s*[=:]\s*(.*?)\s*$`)
	settingPart = regexp.MustCompile(`^\s*\[([\w.]+)\]\s*$`)
)

// toolSettings reads a tool's settings from the named files in the working directory, in the migrations directory or up to two
// levels above it. Flyway's keys are case-insensitive and are lowercased.
func toolSettings(path string, names ...string) map[string]string {
	out := map[string]string{}
	for _, dir := range []string{filepath.Dir(filepath.Dir(path)), filepath.Dir(path), path, "."} {
		for _, name := range names {
			text, _ := ReadText(filepath.Join(dir, name)) // most directories have none
			part := ""
			for _, line := range strings.Split(text, "\n") {
				if m := settingPart.FindStringSubmatch(line); m != nil {
					part = m[1] + "."
				} else if m := settingLine.FindStringSubmatch(line); m != nil {
					key := part + m[1]
					if !strings.HasPrefix(key, "parameter.") {
						key = strings.ToLower(key)
					}
					out[key] = strings.Trim(m[2], `"'`)
				}
			}
		}
	}
	return out
}

var (
	changelog = regexp.MustCompile(`(?i)\.(xml|ya?ml|json)$`)
	include   = regexp.MustCompile(`(?i)\binclude(All)?\b[^>]*?\b(?:file|path)["']?\s*[=:]\s*["']?([^"'\s,}>]+)`)
	anyChange = regexp.MustCompile(`(?i)\bchangeSet\b`)
)

// includedOrder sorts files in the order of the Liquibase changelog that includes them, if the directory has one.
func includedOrder(path string, files []File) ([]File, error) {
	var logs []File
	err := filepath.WalkDir(path, func(name string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() || !changelog.MatchString(name) {
			return err
		}
		text, err := ReadText(name)
		if strings.Contains(text, "databaseChangeLog") {
			logs = append(logs, File{Path: name, Text: text})
		}
		return err
	})
	if err != nil || len(logs) == 0 {
		return files, err
	}

	if i := slices.IndexFunc(logs, func(l File) bool { return anyChange.MatchString(l.Text) }); i >= 0 {
		return nil, notSQL(logs[i].Path)
	}
	if len(logs) > 1 {
		return nil, sqlerr.New(sqlerr.FeatureNotSupported, "%s has several changelogs that include others", path).
			WithHint("%s", toSQL[".xml"])
	}
	return included(logs[0], files)
}

// included returns the files that a changelog includes, in order.
func included(log File, files []File) ([]File, error) {
	var out []File
	for _, m := range include.FindAllStringSubmatch(log.Text, -1) {
		wanted := "/" + strings.Trim(filepath.ToSlash(filepath.Clean(strings.TrimPrefix(m[2], "classpath:"))), "/")
		found := slices.DeleteFunc(slices.Clone(files), func(f File) bool {
			at := "/" + filepath.ToSlash(f.Path)
			return !strings.HasSuffix(at, wanted) && (m[1] == "" || !strings.Contains(at, wanted+"/"))
		})
		if len(found) == 0 {
			return nil, sqlerr.New(sqlerr.FeatureNotSupported, "%s includes %s, which is not in the directory", log.Path,
				m[2]).WithHint("Specify a directory that contains both.")
		}
		slices.SortFunc(found, func(a, b File) int { return strings.Compare(a.Path, b.Path) })
		out = append(out, found...)
	}
	return out, nil
}
