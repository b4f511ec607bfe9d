package cli

import (
	"fmt"
	"runtime"
	"runtime/debug"

	"foreshadow/agent/cli/terminal"
)

// version is the one source of the version number. scripts/dist reads it for the packages and the image, and make golden
// copies it into the chart and the manual.
var version = "0.6.0"

type versionCommand struct{}

func (versionCommand) Run(t terminal.Streams) error {
	revision := ""
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" {
				revision = " " + s.Value
			}
		}
	}
	_, err := fmt.Fprintf(t.Out, "foreshadow %s%s (%s, %s/%s)%s\n", version, revision, runtime.Version(),
		runtime.GOOS, runtime.GOARCH, buildSuffix)
	return err
}
