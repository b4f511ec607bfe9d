// Package help holds the long descriptions that the commands print for --help.
package help

import (
	"embed"
	"strings"
)

//go:embed *.txt
var files embed.FS

// Text returns the long description of a command.
func Text(command string) string {
	text, _ := files.ReadFile(command + ".txt") // TestHelpShowsEveryHelpFile checks the names
	return strings.TrimSpace(string(text))
}
