package migrations

import (
	"cmp"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
)

// flywayDefaults lists the settings that decide what Flyway runs, with their defaults.
var flywayDefaults = map[string]string{"mixed": "false", "group": "false", "executeInTransaction": "true",
	"outOfOrder": "false", "placeholderReplacement": "true", "postgresql.transactional.lock": "true",
	"defaultSchema": "", "schemas": ""}

// fixedFlywayDefaults lists further ones, of which only the defaults are supported.
var fixedFlywayDefaults = map[string]string{"sqlMigrationPrefix": "V", "repeatableSqlMigrationPrefix": "R",
	"sqlMigrationSeparator": "__", "sqlMigrationSuffixes": ".sql", "encoding": "UTF-8", "target": "latest",
	"placeholderPrefix": "${", "placeholderSuffix": "}", "skipExecutingMigrations": "false",
	"skipDefaultCallbacks": "false", "cherryPick": "", "errorOverrides": "", "initSql": "", "callbacks": "",
	"callbackLocations": "", "resolvers": ""}

func openFlyway(r *reader) (err error) {
	r.settings, err = readSettings(r.settingsDirectories(), "conf/flyway.conf", "flyway.conf", "flyway.toml", "flyway.user.toml")
	if err != nil {
		return err
	}

	for _, name := range slices.Sorted(maps.Keys(fixedFlywayDefaults)) {
		if !strings.EqualFold(r.flywaySetting(name), fixedFlywayDefaults[name]) {
			return refuse(r.Path, "Flyway's setting "+name+" is not supported", hintCommand)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(r.settings)) {
		if dependsOnEnvironment(key) {
			return refuse(r.Path, "Flyway's setting "+key+" applies only to one environment",
				"Move it into the table [flyway]. "+hintCommand)
		}
	}

	r.runsAtOnce = r.isFlywayEnabled("group")
	r.OutOfOrder = r.OutOfOrder || r.isFlywayEnabled("outOfOrder")
	return nil
}

// dependsOnEnvironment reports whether a key of flyway.toml overrides one of the listed settings for an environment.
func dependsOnEnvironment(key string) bool {
	_, name, isOverride := strings.Cut(key, ".flyway.")
	isListed := func(listed string) bool { return strings.EqualFold(listed, name) }
	return isOverride && (slices.ContainsFunc(slices.Collect(maps.Keys(flywayDefaults)), isListed) ||
		slices.ContainsFunc(slices.Collect(maps.Keys(fixedFlywayDefaults)), isListed))
}

var wordBoundary = regexp.MustCompile(`([a-z])\.?([A-Z])|\.`)

// flywaySetting returns the value of a setting such as outOfOrder. The variable FLYWAY_OUT_OF_ORDER takes precedence.
func (r *reader) flywaySetting(name string) string {
	variable := "FLYWAY_" + strings.ToUpper(wordBoundary.ReplaceAllString(name, "${1}_$2"))
	key := strings.ToLower(name)
	camelKey := strings.Replace(key, "transactional.lock", "transactionallock", 1) // as flyway.toml spells it
	environment := strings.ToLower(cmp.Or(os.Getenv("FLYWAY_ENVIRONMENT"), r.settings["flyway.environment"], "default"))
	return cmp.Or(os.Getenv(variable), r.settings["flyway."+key], r.settings["flyway."+camelKey],
		r.settings["environments."+environment+"."+key], flywayDefaults[name], fixedFlywayDefaults[name])
}

func (r *reader) isFlywayEnabled(name string) bool {
	return strings.EqualFold(r.flywaySetting(name), "true")
}

// flywaySchema returns the schema that Flyway puts first in the search path, or "".
func (r *reader) flywaySchema() string {
	first, _, _ := strings.Cut(r.flywaySetting("schemas"), ",")
	return cmp.Or(r.flywaySetting("defaultSchema"), strings.TrimSpace(first))
}

// readScriptSettings reads the optional .conf file of a migration.
func readScriptSettings(f *file) (map[string]string, error) {
	settings, err := readSettings([]string{f.directory()}, f.base()+".conf")
	if err != nil {
		return nil, err
	}
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		isDefault := key == "encoding" && strings.EqualFold(settings[key], "UTF-8")
		if key != "executeintransaction" && key != "placeholderreplacement" && !isDefault {
			return nil, refuse(f.path+".conf", "the setting "+key+" is not supported", hintCommand)
		}
	}
	return settings, nil
}

var placeholder = regexp.MustCompile(`\$\{[^}\n]+\}`)

// replacePlaceholders substitutes Flyway's placeholders, unless the settings turn that off.
func (r *reader) replacePlaceholders(f *file, text string, own map[string]string) (string, error) {
	if !strings.EqualFold(cmp.Or(own["placeholderreplacement"], r.flywaySetting("placeholderReplacement")), "true") {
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
			return cmp.Or(r.flywaySchema(), "public")
		}

		if missing == nil {
			missing = refuse(f.at(text, strings.Index(text, p)), "placeholder "+p+" has no value",
				"Set FLYWAY_PLACEHOLDERS_"+strings.ToUpper(name)+", or flyway.placeholders."+name+" in flyway.conf.")
		}
		return p
	})
	return replaced, missing
}
