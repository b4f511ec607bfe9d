package config

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Change returns the text of a settings file with one key, such as source.dsn, set to value. Formatting and comments
// are preserved.
func Change(text, key, value string) (string, error) {
	var root yaml.Node
	if err := yaml.Unmarshal([]byte(text), &root); err != nil {
		return "", fmt.Errorf("read settings file: %w", err)
	}
	written, err := yaml.Marshal(value)
	if err != nil {
		return "", fmt.Errorf("write %s: %w", key, err)
	}

	scalar := strings.TrimSpace(string(written))
	section, name, nested := strings.Cut(key, ".")
	parent := &root
	if len(root.Content) > 0 {
		parent = root.Content[0]
	}
	joined := entryOf(parent, key)
	if nested {
		parent = entryOf(parent, section)
	} else {
		name = key
	}

	lines := slices.Collect(strings.Lines(text))
	if n := len(lines); n > 0 && !strings.HasSuffix(lines[n-1], "\n") {
		lines[n-1] += "\n"
	}
	switch old := cmp.Or(joined, entryOf(parent, name)); {
	case old != nil:
		lines[old.Line-1], err = replaceScalar(lines[old.Line-1], old, scalar)
	case !nested:
		lines = append(lines, name+": "+scalar+"\n")
	case parent == nil:
		lines = append(lines, section+":\n  "+name+": "+scalar+"\n")
	case len(parent.Content) > 0 && parent.Style&yaml.FlowStyle == 0:
		first := parent.Content[0]
		lines = slices.Insert(lines, first.Line-1, strings.Repeat(" ", first.Column-1)+name+": "+scalar+"\n")
	default:
		err = errLayout
	}
	if err != nil {
		return "", fmt.Errorf("set %s: %w", key, err)
	}
	return strings.Join(lines, ""), nil
}

var errLayout = errors.New("the setting is not on a separate line in the settings file; change it manually")

// entryOf returns the value of a key in a mapping, or nil.
func entryOf(n *yaml.Node, key string) *yaml.Node {
	if n == nil || n.Kind != yaml.MappingNode {
		return nil
	}
	for i := 0; i < len(n.Content); i += 2 {
		if flagName(n.Content[i].Value) == flagName(key) {
			return n.Content[i+1]
		}
	}
	return nil
}

var quotedScalar = regexp.MustCompile(`^(?:"(?:[^"\\]|\\.)*"|'(?:[^']|'')*')`)

func replaceScalar(line string, old *yaml.Node, scalar string) (string, error) {
	runes := []rune(line)
	if old.Kind != yaml.ScalarNode || old.Column > len(runes)+1 {
		return "", errLayout
	}
	before, rest := string(runes[:old.Column-1]), string(runes[old.Column-1:])
	written := quotedScalar.FindString(rest)
	written = cmp.Or(written, old.Value)
	after, found := strings.CutPrefix(rest, written)
	if !found {
		return "", errLayout
	}
	if before != "" && !strings.HasSuffix(before, " ") {
		before += " " // the key had no value
	}
	return before + scalar + after, nil
}
