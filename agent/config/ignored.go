package config

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// safeguards lists the settings that keep data from people, or the agent from the primary. Other settings that have no
// effect cause only a warning, because an upgraded agent must still start with the file that it had.
var safeguards = []string{"source-exclude", "source-paused", "instances-masking", "instances-require-activation",
	"client-ca-file"}

// unguarded lists the values that turn a safeguard off, so that ignoring them exposes nothing.
var unguarded = []string{"", "false", "off", "rules"}

func isWithinSafeguard(flag string) bool {
	return slices.ContainsFunc(safeguards, func(name string) bool { return strings.HasPrefix(flag, name+"-") })
}

func (f *Resolver) warn(format string, args ...any) {
	if warning := fmt.Sprintf(format, args...); !slices.Contains(f.Warnings, warning) {
		f.Warnings = append(f.Warnings, warning)
	}
}

// ignoreDocuments warns of the remaining documents of a file, and refuses one that would change a safeguard.
func (f *Resolver) ignoreDocuments(decoder *yaml.Decoder, name string) error {
	for {
		var document yaml.Node
		err := decoder.Decode(&document)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			f.warn("the end of %s is not valid YAML, and has no effect", name)
			return nil
		}
		if document.Content[0].Tag == "!!null" {
			continue
		}

		var tree map[string]*entry
		ignored := newResolver()
		if document.Decode(&tree) == nil { // otherwise, it is a note or a list
			_ = ignored.add("", tree) // a repeated key has no effect either
		}
		for _, flag := range safeguards {
			if value := ignored.values[flag]; value != f.values[flag] && !slices.Contains(unguarded, strings.ToLower(value)) {
				return fmt.Errorf("%s would have no effect in the YAML document that begins in line %d of %s; move it into "+
					"the first document of the first settings file", Key(flag), document.Line, name)
			}
		}
		f.warn("the YAML document that begins in line %d of %s has no effect", document.Line, name)
	}
}
