// Package evidence holds the program that verifies an export without the agent. Each export includes a copy.
package evidence

import _ "embed"

// Verifier is a program for Python 3 that needs nothing but its standard library.
//
//go:embed verify_export.py
var Verifier []byte
