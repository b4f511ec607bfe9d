// Package deploy holds the files that a site installs. The setup command uses it to recognize an unmodified settings
// file.
package deploy

import _ "embed"

// Example is the settings file that packages install.
//
//go:embed example.yaml
var Example string
