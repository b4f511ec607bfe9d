package migrations

import (
	"cmp"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"foreshadow/cluster/textfile"
)

// unappliedFlywaySettings lists the settings that can change what Flyway runs, but that a test does not apply, with
// their defaults.
var unappliedFlywaySettings = map[string]string{"sqlMigrationPrefix": "V", "repeatableSqlMigrationPrefix": "R",
	"sqlMigrationSeparator": "__", "sqlMigrationSuffixes": ".sql", "encoding": "UTF-8", "target": "latest",
	"placeholderPrefix": "${", "placeholderSuffix": "}", "skipExecutingMigrations": "false",
	"skipDefaultCallbacks": "false", "cherryPick": "", "errorOverrides": "", "initSql": "", "callbacks": "",
	"callbackLocations": "", "resolvers": ""}

func openFlyway(r *reader) error {
	directories := r.settingsDirectories()
	r.settings = r.flywaySettingsOfFramework(r.readSettings(directories, "application.yaml", "application.yml", "application.properties"))
	maps.Copy(r.settings, r.readSettings(directories, "conf/flyway.conf", "flyway.conf", "flyway.toml", "flyway.user.toml"))
	r.isGuess = r.isGuess && len(r.settings) == 0

	for _, name := range slices.Sorted(maps.Keys(unappliedFlywaySettings)) {
		if value := r.flywaySetting(name); value != "" && !strings.EqualFold(value, unappliedFlywaySettings[name]) {
			r.assume("Flyway's setting %s does not affect these migrations; it was not applied", name)
			r.isGuess = r.isGuess || strings.HasPrefix(name, "sqlMigration") // it may run files with other names
		}
	}

	firstSchema, _, _ := strings.Cut(r.flywaySetting("schemas"), ",")
	r.searchSchema = cmp.Or(r.flywaySetting("defaultSchema"), strings.TrimSpace(firstSchema))
	r.historySchema = r.searchSchema
	r.historyName = cmp.Or(r.flywaySetting("table"), r.historyName)
	r.runsAtOnce = r.flywayHas("group", "true")
	r.ignoresChanges = r.flywayHas("validateOnMigrate", "false") || mayTurnOffValidation(directories)
	r.OutOfOrder = r.OutOfOrder || r.flywayHas("outOfOrder", "true")
	r.forbidsOutOfOrder = r.flywayHas("outOfOrder", "false") && !r.ignoresChanges
	return r.followFlywayLocations()
}

var validationOff = regexp.MustCompile(`(?i)validate.?on.?migrate\W+false`)

// mayTurnOffValidation reports whether a profile or a build file lets Flyway accept edited migrations.
func mayTurnOffValidation(directories []string) bool {
	for _, directory := range directories {
		for _, pattern := range []string{"application*", "pom.xml", "build.gradle*"} {
			names, _ := fs.Glob(os.DirFS(directory), pattern) // the patterns are valid
			for _, name := range names {
				if text, _ := textfile.Read(filepath.Join(directory, name)); validationOff.Match(text) {
					return true
				}
			}
		}
	}
	return false
}

// frameworkKey matches the key of a setting in Spring Boot, Quarkus or Micronaut.
var frameworkKey = regexp.MustCompile(`^(?:spring\.flyway|quarkus\.flyway|flyway\.datasources\.default)\.(placeholders\.)?(.*)`)

// flywaySettingsOfFramework returns the settings for Flyway under its own keys. It omits those that refer to an unknown
// value.
func (r *reader) flywaySettingsOfFramework(all map[string]string) map[string]string {
	settings := map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		match := frameworkKey.FindStringSubmatch(key)
		value := expandReferences(all[key], all)
		switch {
		case match == nil:
		case strings.Contains(value, "${"):
			if strings.Contains(key, "schema") {
				r.assume("Flyway uses the default search path, because %s is %s, which has no value here; set FLYWAY_SCHEMAS", key, value)
			}
		case match[1] != "":
			settings["flyway.placeholders."+match[2]] = value
		default:
			settings["flyway."+strings.NewReplacer("-", "", "_", "").Replace(match[2])] = value
		}
	}
	return settings
}

// reference matches ${name} and ${name:default}, unless they contain another one.
var reference = regexp.MustCompile(`\$\{([^{}:]+)(:[^{}]*)?\}`)

// expandReferences replaces references to variables and to other settings, as the frameworks do.
func expandReferences(value string, settings map[string]string) string {
	const maxDepth = 5
	for range maxDepth {
		value = reference.ReplaceAllStringFunc(value, func(written string) string {
			match := reference.FindStringSubmatch(written)
			return cmp.Or(os.Getenv(match[1]), settings[strings.ToLower(match[1])], strings.TrimPrefix(match[2], ":"), written)
		})
	}
	return value
}

var wordBoundary = regexp.MustCompile(`([a-z])\.?([A-Z])|\.`)

// flywaySetting returns the value of a setting such as outOfOrder, or "" if none was found. The variable
// FLYWAY_OUT_OF_ORDER takes precedence.
func (r *reader) flywaySetting(name string) string {
	variable := "FLYWAY_" + strings.ToUpper(wordBoundary.ReplaceAllString(name, "${1}_$2"))
	environment := "environments." + strings.ToLower(cmp.Or(os.Getenv("FLYWAY_ENVIRONMENT"), r.settings["flyway.environment"], "default"))
	key := strings.ToLower(name)
	camelKey := strings.Replace(key, "transactional.lock", "transactionallock", 1) // as flyway.toml spells it

	value := os.Getenv(variable)
	for _, prefix := range []string{environment + ".flyway.", "flyway.", environment + "."} {
		value = cmp.Or(value, r.settings[prefix+key], r.settings[prefix+camelKey])
	}
	return value
}

func (r *reader) flywayHas(name, value string) bool {
	return strings.EqualFold(r.flywaySetting(name), value)
}

// flywayMayHave reports whether a setting can have the value that a migration needs. One that was not found is assumed
// to have it, since a build tool or the deployment may set it. otherwise says what happens if that is wrong.
func (r *reader) flywayMayHave(name, value, otherwise string) bool {
	if r.flywaySetting(name) != "" {
		return r.flywayHas(name, value)
	}
	r.assume("deployments set flyway.%s=%s, which no settings file shows; with Flyway's default, %s", name, value, otherwise)
	return true
}

// readScriptSettings reads the optional .conf file of a migration.
func (r *reader) readScriptSettings(f *file) map[string]string {
	settings := map[string]string{}
	for key, value := range r.readSettings([]string{f.directory()}, f.base()+".conf") {
		settings[strings.TrimPrefix(key, "flyway.")] = value
	}
	if settings["shouldexecute"] != "" {
		r.assume("the condition shouldExecute of %s holds", f.relative)
	}
	return settings
}

var placeholder = regexp.MustCompile(`\$\{[^}\n]+\}`)

// replacePlaceholders substitutes Flyway's placeholders, unless the settings turn that off.
func (r *reader) replacePlaceholders(f *file, text string, own map[string]string) (string, error) {
	if strings.EqualFold(cmp.Or(own["placeholderreplacement"], r.flywaySetting("placeholderReplacement")), "false") {
		return text, nil
	}

	var missing error
	replaced := placeholder.ReplaceAllStringFunc(text, func(p string) string {
		name := strings.ToLower(p[2 : len(p)-1])
		if value, ok := os.LookupEnv("FLYWAY_PLACEHOLDERS_" + strings.ToUpper(name)); ok {
			return value
		}
		if value, ok := r.settings["flyway.placeholders."+name]; ok {
			return value
		}

		switch name {
		case "flyway:filename":
			return f.base()
		case "flyway:timestamp":
			return time.Now().Format(time.DateTime)
		case "flyway:defaultschema":
			return cmp.Or(r.searchSchema, "public")
		}

		if missing == nil {
			missing = refuse(f.at(text, strings.Index(text, p)), "placeholder "+p+" has no value",
				"Set FLYWAY_PLACEHOLDERS_"+strings.ToUpper(name)+", or flyway.placeholders."+name+" in flyway.conf.")
		}
		return p
	})
	return replaced, missing
}
