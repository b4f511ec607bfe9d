package migrations

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"
	"github.com/magiconair/properties"
	"go.yaml.in/yaml/v3"

	"foreshadow/cluster/textfile"
)

// settingsDirectories returns where a tool's settings are searched, in increasing precedence. Tools read the working
// directory, but that of a deployment may be the directory of the migrations or one above it in the repository.
func (r *reader) settingsDirectories() []string {
	const maxLevels = 7 // as from src/main/resources/db/migration/postgresql to its project
	directory := r.Path
	if r.isSingle {
		directory = filepath.Dir(directory)
	}

	directories := []string{directory, "."}
	for range maxLevels {
		if exists(filepath.Join(directory, ".git")) || directory == filepath.Dir(directory) {
			break
		}
		directory = filepath.Dir(directory)
		directories = slices.Insert(directories, 0, directory)
	}
	return directories
}

// readSettings merges those of the named files that exist in the directories.
func (r *reader) readSettings(directories []string, names ...string) map[string]string {
	merged := map[string]string{}
	for _, directory := range directories {
		for _, name := range names {
			settings, err := readSettingsFile(filepath.Join(directory, name))
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				r.assume("%s does not affect these migrations; it could not be read", name)
			}
			maps.Copy(merged, settings)
		}
	}
	return merged
}

// mavenProperty matches what Maven replaces when it copies a file. It is not valid YAML.
var mavenProperty = regexp.MustCompile(`\B@([\w.-]+)@`)

// readSettingsFile reads a file in TOML, YAML or the format of Java's properties. Keys are lowercased, and those of nested
// tables are joined with dots.
func readSettingsFile(name string) (map[string]string, error) {
	text, err := textfile.Read(name)
	if err != nil {
		return nil, err
	}

	values := map[string]any{}
	switch filepath.Ext(name) {
	case ".toml":
		err = toml.Unmarshal(text, &values)
	case ".yaml", ".yml":
		text = mavenProperty.ReplaceAll(text, []byte("$${$1}"))
		err = yaml.Unmarshal(text, &values) // later documents apply only to some profiles
	default:
		err = unmarshalProperties(text, values)
	}
	if err != nil { // its text can quote a password
		return nil, refuse(name, "the syntax of this settings file is invalid", "Correct the file.")
	}

	settings := map[string]string{}
	flatten(settings, "", values)
	return settings, nil
}

func unmarshalProperties(text []byte, values map[string]any) error {
	loader := properties.Loader{Encoding: properties.UTF8, DisableExpansion: true}
	parsed, err := loader.LoadBytes(text)
	if err != nil {
		return err
	}
	for key, value := range parsed.Map() {
		values[key] = strings.TrimSpace(value)
	}
	return nil
}

// flatten adds the values of a table to settings. The elements of an array are joined with commas.
func flatten(settings map[string]string, prefix string, table map[string]any) {
	for key, value := range table {
		key = prefix + strings.ToLower(key)
		switch value := value.(type) {
		case map[string]any:
			flatten(settings, key+".", value)
		case nil:
		case []any:
			var elements []string
			for _, element := range value {
				elements = append(elements, fmt.Sprint(element))
			}
			settings[key] = strings.Join(elements, ",")
		default:
			settings[key] = fmt.Sprint(value)
		}
	}
}
