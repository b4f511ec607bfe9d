package config

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
	"go.yaml.in/yaml/v3"

	"foreshadow/agent/postgres/conninfo"
)

// File reads a YAML settings file as a kong resolver. Keys nest as in the struct (source: {dsn: ...}), or are joined
// (source.dsn). An unknown or repeated key is an error, and a known key without a value is ignored. kong would let the
// file override the environment, so the resolver skips flags that the environment sets.
func File(r io.Reader) (kong.Resolver, error) {
	tree, err := readSingleDocument(r)
	if err != nil {
		return nil, fmt.Errorf("read settings file: %w", err)
	}

	flat := file{values: map[string]string{}, empty: map[string]bool{}}
	if err := flat.add("", tree); err != nil {
		return nil, err
	}
	return flat, flat.checkValues()
}

// readSingleDocument refuses a file in which a later YAML document has content.
func readSingleDocument(r io.Reader) (tree map[string]*entry, err error) {
	decoder := yaml.NewDecoder(r)
	err = decoder.Decode(&tree)
	for err == nil {
		var next yaml.Node
		if err = decoder.Decode(&next); err == nil && next.Content[0].Tag != "!!null" {
			return nil, fmt.Errorf("another YAML document begins in line %d; remove its ---, and merge the sections", next.Line)
		}
	}
	if !errors.Is(err, io.EOF) {
		return nil, err
	}
	return tree, nil
}

// checkValues rejects invalid values. kong would do so later, but its error would name a flag that the user never gave.
func (f file) checkValues() (all error) {
	parser, err := kong.New(&Settings{}, append(Spellings(), kong.DefaultEnvars("FORESHADOW"))...)
	if err != nil {
		return fmt.Errorf("read settings: %w", err)
	}
	for _, flag := range parser.Model.Flags {
		value, ok := f.values[flag.Name]
		if !ok || fromEnvironment(flag) {
			continue
		}
		ctx := &kong.DecodeContext{Value: flag.Value, Scan: kong.Scan().PushTyped(value, kong.FlagValueToken)}
		if err := flag.Mapper.Decode(ctx, flag.Target); err != nil {
			all = errors.Join(all, fmt.Errorf("settings file: %s: %w", Key(flag.Name), err))
		}
	}
	return all
}

// Key returns the name that a flag has in the settings file, such as source.wal-budget.
func Key(flag string) string {
	for f := range reflect.TypeFor[Settings]().Fields() {
		if rest, ok := strings.CutPrefix(flag, f.Tag.Get("prefix")); ok && rest != flag {
			return strings.TrimSuffix(f.Tag.Get("prefix"), "-") + "." + rest
		}
	}
	return flag
}

// entry is a nested mapping or a value as written. YAML typing would turn the database name 2024_10 into a number.
type entry struct {
	branch map[string]*entry
	value  string
}

// UnmarshalYAML reads an entry. List values are joined in kong's format.
func (e *entry) UnmarshalYAML(n *yaml.Node) error {
	switch n.Kind {
	case yaml.MappingNode:
		return n.Decode(&e.branch)
	case yaml.SequenceNode:
		var list []string
		err := n.Decode(&list)
		e.value = kong.JoinEscaped(list, ',')
		return err
	}
	return n.Decode(&e.value)
}

// file holds the keys of a settings file under the names of their flags.
type file struct {
	values map[string]string
	empty  map[string]bool // keys without a value
}

// flagName returns the flag that a key stands for.
func flagName(key string) string { return strings.ReplaceAll(key, ".", "-") }

func (f file) add(prefix string, branch map[string]*entry) error {
	for _, key := range slices.Sorted(maps.Keys(branch)) {
		name := prefix + flagName(key)
		_, repeated := f.values[name]
		switch e := branch[key]; {
		case e == nil:
			f.empty[name] = true
		case e.branch != nil:
			if err := f.add(name+"-", e.branch); err != nil {
				return err
			}
		case repeated:
			return fmt.Errorf("settings file: %s is set twice", Key(name))
		default:
			f.values[name] = e.value
		}
	}
	return nil
}

func allFlags(app *kong.Application) (flags []*kong.Flag) {
	_ = kong.Visit(app, func(node kong.Visitable, next kong.Next) error {
		if flag, ok := node.(*kong.Flag); ok {
			flags = append(flags, flag)
		}
		return next(nil)
	})
	return flags
}

// Validate rejects unknown keys, even without a value: exclude: {a.b.c} is a mapping, although it looks like a list.
func (f file) Validate(app *kong.Application) error {
	known := map[string]bool{}
	for _, flag := range allFlags(app) {
		known[flag.Name] = flag.Name != "config" // one file cannot include another
	}

	var unknown []string
	for key := range f.values {
		if !known[key] {
			unknown = append(unknown, Key(key))
		}
	}
	for key := range f.empty {
		isSection := Key(key+"-") == key+"."
		if !known[key] && !isSection {
			unknown = append(unknown, Key(key))
		}
	}
	if len(unknown) > 0 {
		slices.Sort(unknown)
		return fmt.Errorf("settings file: unknown key %s", strings.Join(unknown, ", "))
	}
	return nil
}

func (f file) Resolve(_ *kong.Context, _ *kong.Path, flag *kong.Flag) (any, error) {
	value, ok := f.values[flag.Name]
	if !ok || fromEnvironment(flag) {
		return nil, nil
	}
	return value, nil
}

// Shown returns the name and value of each setting. It shows the names of secret files, but never a secret setting or a
// password in the connection string.
func (s Settings) Shown() (list [][2]string) {
	s.Source.DSN = conninfo.Where(s.Source.DSN)
	if s.Source.Local != "" {
		s.Source.Local = conninfo.Where(s.Source.Local)
	}
	for _, flag := range kong.Must(&s, append(Spellings(), kong.NoDefaultHelp())...).Model.Flags {
		value := fmt.Sprint(flag.Target.Interface())
		if flag.Tag.Has("secret") && value != "" {
			value = "(set)"
		}
		list = append(list, [2]string{Key(flag.Name), value})
	}
	return list
}

func fromEnvironment(flag *kong.Flag) bool {
	for _, name := range flag.Envs {
		if _, ok := os.LookupEnv(name); ok {
			return true
		}
	}
	return false
}

// OpenFile is like File, for the name of a file.
func OpenFile(name string) (kong.Resolver, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, fmt.Errorf("open settings file: %w", err)
	}
	defer f.Close()
	return File(f)
}

// ReadFile reads and checks a settings file. The environment overrides it.
func ReadFile(name string) (*Settings, error) {
	resolver, err := OpenFile(name)
	if err != nil {
		return nil, err
	}
	return Read(resolver)
}

// FileName finds --config in args, because the file must be loaded before kong parses them. The setup command
// writes the file, so it loads the file itself.
func FileName(args []string) (string, error) {
	var names []string
	for i, a := range args {
		if a == "--config" && i+1 < len(args) {
			names = append(names, args[i+1])
		}
		if rest, ok := strings.CutPrefix(a, "--config="); ok {
			names = append(names, rest)
		}
	}

	switch {
	case len(slices.Compact(names)) > 1:
		return "", errors.New("give --config once; only one settings file is read")
	case len(args) > 0 && args[0] == "setup":
		return "", nil
	case len(names) > 0:
		return names[0], nil
	}
	return os.Getenv("FORESHADOW_CONFIG"), nil
}
