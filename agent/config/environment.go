package config

import (
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

// serviceVariable matches the variables that Kubernetes sets for a service.
var serviceVariable = regexp.MustCompile(`_(PORT|SERVICE)(_|$)`)

// UnknownVariables returns the names of the variables that belong to a section of the settings, but to no flag. Other
// variables with the prefix FORESHADOW_ may be the user's own.
func UnknownVariables(app *kong.Application, environment []string) (names []string) {
	var known []string
	for _, flag := range allFlags(app) {
		known = append(known, flag.Envs...)
	}

	for _, variable := range environment {
		name, _, _ := strings.Cut(variable, "=")
		rest, hasPrefix := strings.CutPrefix(name, "FORESHADOW_")
		flag := strings.ToLower(strings.ReplaceAll(rest, "_", "-"))
		inSection := hasPrefix && Key(flag) != flag
		if inSection && !slices.Contains(known, name) && !serviceVariable.MatchString(name) {
			names = append(names, name)
		}
	}
	return names
}
