package migrations

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"foreshadow/sql/sqlerr"
)

var (
	versioned = regexp.MustCompile(`^V[0-9][0-9._]*__.*\.sql$`)
	callback  = regexp.MustCompile(`^((?:before|after)(?:Validate|(?:Each)?Migrate(?:Statement|Applied)?|Versioned|` +
		`Repeatables))(?:__.*)?\.sql$`) // only the events of flyway migrate
	placeholder = regexp.MustCompile(`\$\{[^}\n]+\}`)
)

// flyway reads a directory as Flyway does: versioned migrations, repeatable migrations, and callbacks named after their
// events. Other files are ignored, including baselines, which do not apply to a database that has tables.
type flyway struct {
	callbacks map[string]string // scripts by event
	sources   []File            // the files of the callbacks
	settings  map[string]string
}

// read returns the migrations with their placeholders replaced.
func (t *flyway) read(path string, files []File) ([]File, error) {
	t.callbacks, t.settings = map[string]string{}, toolSettings(path, "flyway.conf", "flyway.toml")
	slices.SortStableFunc(files, func(a, b File) int { // regardless of directory
		return compareVersions(filepath.Base(a.Path), filepath.Base(b.Path))
	})
	var out []File
	for _, f := range files {
		base := filepath.Base(f.Path)
		event := callback.FindStringSubmatch(base)
		if event == nil && !versioned.MatchString(base) && !repeatable.MatchString(base) {
			continue
		}
		var err error
		if f.Text, err = t.replace(f); err != nil {
			return nil, err
		}

		if event != nil {
			t.sources = append(t.sources, f)
			t.callbacks[event[1]] += strings.TrimSpace(f.Text) + "\n;\n"
			continue
		}
		if i := len(out) - 1; i >= 0 && versioned.MatchString(base) &&
			slices.Equal(versionOf(base), versionOf(filepath.Base(out[i].Path))) {
			return nil, fmt.Errorf("%s and %s have the same version", out[i].Path, f.Path)
		}
		out = append(out, f)
	}

	if t.callbacks["beforeEachMigrateStatement"]+t.callbacks["afterEachMigrateStatement"] != "" {
		return nil, sqlerr.New(sqlerr.FeatureNotSupported, "%s has a callback for each statement", path).
			WithHint("Such callbacks cannot be tested. Use a copy of the directory without them.")
	}
	return out, nil
}

// replace substitutes placeholders. As in Flyway, the environment takes precedence.
func (t *flyway) replace(f File) (string, error) {
	own := toolSettings(f.Path, filepath.Base(f.Path)+".conf")
	for _, settings := range []map[string]string{t.settings, own} {
		if strings.EqualFold(settings["flyway.placeholderreplacement"]+settings["placeholderreplacement"], "false") {
			return f.Text, nil
		}
	}

	var missing error
	text := placeholder.ReplaceAllStringFunc(f.Text, func(p string) string {
		name := strings.ToLower(p[2 : len(p)-1])
		if v, ok := os.LookupEnv("FLYWAY_PLACEHOLDERS_" + strings.ToUpper(name)); ok {
			return v
		}
		if v, ok := t.settings["flyway.placeholders."+name]; ok {
			return v
		}

		switch name {
		case "flyway:filename":
			return filepath.Base(f.Path)
		case "flyway:defaultschema":
			if v := t.settings["flyway.defaultschema"]; v != "" {
				return v
			}
			return "public"
		}

		if missing == nil {
			missing = f.refuse(strings.Index(f.Text, p), "placeholder "+p+" has no value",
				"Set FLYWAY_PLACEHOLDERS_"+strings.ToUpper(name)+", or flyway.placeholders."+name+" in flyway.conf.")
		}
		return p
	})
	return text, missing
}

// surround adds the callbacks. Per-migration callbacks run in the migration's transaction, the others in separate ones.
func (t *flyway) surround(files []File) []File {
	var out []File
	add := func(events ...string) {
		for _, event := range events {
			if text := t.callbacks[event]; text != "" {
				out = append(out, File{Path: event, Text: text})
			}
		}
	}

	add("beforeValidate", "afterValidate", "beforeMigrate")
	repeats := false
	for _, f := range files {
		if r := repeatable.MatchString(filepath.Base(f.Path)); r && !repeats {
			repeats = true
			add("afterVersioned", "beforeRepeatables")
		}
		f.before, f.after = t.callbacks["beforeEachMigrate"], ""
		if text := t.callbacks["afterEachMigrate"]; text != "" {
			f.after = "\n;\n" + text
		}
		out = append(out, f)
	}

	if !repeats {
		add("afterVersioned")
	}
	add("afterMigrateApplied", "afterMigrate")
	return out
}
