package migrations

import (
	"cmp"
	"encoding/xml"
	"io"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

var changelogExtension = regexp.MustCompile(`(?i)\.(xml|ya?ml|json)$`)

func isChangelog(f *file) bool {
	if !changelogExtension.MatchString(f.path) {
		return false
	}
	content, _ := f.read() // Liquibase could not use an unreadable file either
	return strings.Contains(content, "databaseChangeLog")
}

// listChangesets orders the files as the directory's changelog does, and splits them. Without a changelog, they are
// ordered by their numbers.
func listChangesets(r *reader, files []*migration) (all []*migration, err error) {
	var changelogs []*file
	for _, f := range r.files {
		switch {
		case !isChangelog(f):
		case r.changelog == "" || f.path == r.changelog:
			changelogs = append(changelogs, f)
		default: // it stops the test if the named one includes it
			files = append(files, &migration{file: f, name: f.relative, refusal: notSQL(f.path)})
		}
	}

	switch len(changelogs) {
	case 0:
		r.isOrderUncertain = true
		slices.SortStableFunc(files, comparePlain)
	case 1:
		if files, err = r.includedFiles(changelogs[0], files); err != nil {
			return nil, err
		}
	default:
		return nil, refuse(r.Path, "the directory has several changelogs, such as "+changelogs[0].relative+" and "+changelogs[1].relative,
			"If one includes only SQL files, give it to --migration. "+hintLiquibase)
	}

	for _, f := range files {
		if f.refusal != nil {
			return nil, f.refusal
		}
		changesets, err := r.splitChangesets(f.file)
		if err != nil {
			return nil, err
		}

		for _, m := range changesets {
			m.assumption = cmp.Or(m.assumption, f.assumption)
			if c := m.changeset; c.isEnabled("ignore", false) || !forPostgres(c.attributes["dbms"]) {
				r.skip(m.name, "ignored by liquibase")
			} else {
				all = append(all, m)
			}
		}
	}
	return all, nil
}

// element is an entry of a changelog, such as include.
type element struct {
	name       string
	attributes map[string]string
}

// supportedAttributes lists the supported elements of a changelog, with their attributes.
var supportedAttributes = map[string][]string{
	"include":    {"file", "relativeToChangelogFile", "errorIfMissing"},
	"includeAll": {"path", "relativeToChangelogFile", "errorIfMissingOrEmpty"},
	"property":   {"name", "value", "dbms", "global"},
}

// includedFiles returns the files that a changelog includes, in order, and records the others as skipped.
func (r *reader) includedFiles(changelog *file, files []*migration) (included []*migration, err error) {
	elements, err := parseChangelog(changelog)
	if err != nil {
		return nil, refuse(changelog.path, "the changelog cannot be read: "+err.Error(), hintLiquibase)
	}

	for _, e := range elements {
		supported, isSupported := supportedAttributes[e.name]
		if strings.EqualFold(e.name, "changeSet") {
			return nil, notSQL(changelog.path)
		}
		if !isSupported {
			r.assume("%s in %s does not affect these migrations; it was not applied", e.name, changelog.relative)
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(e.attributes)) {
			if !slices.Contains(supported, name) {
				r.assume("the attribute %s of %s in %s does not affect these migrations; it was not applied",
					name, e.name, changelog.relative)
			}
		}

		if e.name == "property" {
			r.defineProperty(e.attributes["name"], e.attributes["value"], e.attributes["dbms"])
			continue
		}

		found := e.find(changelog, files)
		isOptional := e.attributes["errorIfMissingOrEmpty"] == "false" || e.attributes["errorIfMissing"] == "false"
		if len(found) == 0 && !isOptional {
			return nil, refuse(changelog.path, "it includes "+e.attributes["file"]+e.attributes["path"]+
				", which is not an SQL file in the directory", "Specify a directory that contains both. "+hintLiquibase)
		}
		included = append(included, found...)
	}

	isIncluded := map[*migration]bool{}
	for _, m := range included {
		isIncluded[m] = true
	}
	for _, m := range files {
		if !isIncluded[m] {
			r.skip(m.name, "not included by "+changelog.relative)
		}
	}
	return included, nil
}

// find returns the files that an element includes. A path that is not relative to the changelog is relative to a
// directory that is not known, so the nearest one above the changelog that has such files is taken,
// or else one below it.
func (e element) find(changelog *file, files []*migration) (found []*migration) {
	wanted := normalizeChangelogPath(e.attributes["file"] + e.attributes["path"])
	for base := changelog.directory(); ; base = filepath.Dir(base) {
		target := filepath.Join(base, wanted)
		for _, m := range files {
			if m.path == target || e.name == "includeAll" && strings.HasPrefix(m.path, target+string(filepath.Separator)) {
				found = append(found, m)
			}
		}
		if len(found) > 0 || e.attributes["relativeToChangelogFile"] == "true" {
			return found
		}
		if base == filepath.Dir(base) {
			break
		}
	}

	return slices.DeleteFunc(slices.Clone(files), func(m *migration) bool {
		name := filepath.ToSlash(m.path)
		return !strings.HasSuffix(name, "/"+wanted) && (e.name != "includeAll" || !strings.Contains(name, "/"+wanted+"/"))
	})
}

func normalizeChangelogPath(name string) string {
	if name == "" {
		return ""
	}
	name = strings.TrimPrefix(strings.TrimPrefix(name, "classpath*:"), "classpath:")
	return strings.TrimPrefix(path.Clean(strings.ReplaceAll(name, `\`, "/")), "/")
}

func parseChangelog(f *file) (elements []element, err error) {
	text, err := decodeText(f.path, f.content)
	if err != nil {
		return nil, err
	}
	if strings.EqualFold(filepath.Ext(f.path), ".xml") {
		return parseXMLChangelog(text)
	}

	var document struct { // JSON is YAML too
		Entries []map[string]yaml.Node `yaml:"databaseChangeLog"`
	}
	if err := yaml.Unmarshal([]byte(text), &document); err != nil {
		return nil, err
	}
	for _, entry := range document.Entries {
		for name, node := range entry {
			e := element{name: name}
			if err := node.Decode(&e.attributes); err != nil && supportedAttributes[name] != nil {
				return nil, err
			}
			elements = append(elements, e)
		}
	}
	return elements, nil
}

func parseXMLChangelog(text string) (elements []element, err error) {
	var document struct {
		Entries []struct {
			XMLName    xml.Name
			Attributes []xml.Attr `xml:",any,attr"`
		} `xml:",any"`
	}
	decoder := xml.NewDecoder(strings.NewReader(text))
	decoder.CharsetReader = func(_ string, input io.Reader) (io.Reader, error) { return input, nil } // it is decoded already
	if err := decoder.Decode(&document); err != nil {
		return nil, err
	}

	for _, entry := range document.Entries {
		e := element{name: entry.XMLName.Local, attributes: map[string]string{}}
		for _, a := range entry.Attributes {
			e.attributes[a.Name.Local] = a.Value
		}
		elements = append(elements, e)
	}
	return elements, nil
}
