package cli

import (
	"bytes"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"foreshadow/agent/cli/client"
	"foreshadow/agent/cli/help"
)

func TestHelpShowsEveryHelpFile(t *testing.T) {
	files, err := filepath.Glob("help/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("help files = %v, %v; want some", files, err)
	}
	for _, f := range files {
		command := strings.TrimSuffix(filepath.Base(f), ".txt")
		var out bytes.Buffer
		Main([]string{command, "--help"}, nil, &out, &out)
		words := func(text string) string { return strings.Join(strings.Fields(text), " ") }
		if text := help.Text(command); text == "" || !strings.Contains(words(out.String()), words(text)) {
			t.Errorf("%s --help = %q, want it to contain %q", command, &out, text)
		}
	}
}

// helpOutline returns the titles and the commands that follow the flags in the output of --help.
func helpOutline(text string) string {
	var outline []string
	for _, m := range regexp.MustCompile(`(?m)^(?:([A-Z].*:)$|  ([a-z-]+) )`).FindAllStringSubmatch(text, -1) {
		outline = append(outline, m[1]+m[2])
	}
	return strings.TrimPrefix(strings.Join(outline, " "), "Flags: ")
}

// kong would print a command without a group before all groups.
func TestHelpBeginsWithEverydayCommands(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	Main([]string{"--help"}, nil, &out, &out)

	const want = "Everyday commands: report dev setup approve test copy status Run an agent: "
	if got := helpOutline(out.String()); !strings.HasPrefix(got, want) {
		t.Errorf("outline of --help = %q, want it to begin with %q", got, want)
	}
}

func TestHelpOfClientCommandsOmitsEmptyGroups(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	parser := kong.Must(&client.Commands{}, kong.PostBuild(groupCommands), kong.Writers(&out, &out),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true}), kong.Exit(func(int) {}))
	_, _ = parser.Parse([]string{"--help"}) // fails after the help, because Exit returns

	const want = "Everyday commands: approve test copy status Provide data for tests and forecasts: record"
	if got := helpOutline(out.String()); got != want {
		t.Errorf("outline of --help = %q, want %q", got, want)
	}
}
