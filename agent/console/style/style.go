// Package style holds the console's style sheet. The console serves it, and the client copies it into the HTML file of
// a test.
package style

import _ "embed" // for go:embed

// CSS is the style sheet.
//
//go:embed style.css
var CSS string
