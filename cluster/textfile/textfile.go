// Package textfile reads the text files that users write, such as passwords and earlier reports. Editors and shells on
// Windows add a byte order mark to these, or write UTF-16. It must not be used for files whose bytes are signed.
package textfile

import (
	"os"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Read is like os.ReadFile, but converts a file that begins with a byte order mark to UTF-8 without one.
func Read(name string) ([]byte, error) {
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	text, _, err = transform.Bytes(unicode.BOMOverride(transform.Nop), text)
	return text, err
}
