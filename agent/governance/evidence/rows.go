package evidence

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
)

// Files in a table's directory.
const (
	RowsFile   = "rows.parquet"
	SaltsFile  = "salts.parquet" // one salt per row, in row order
	HashesFile = "hashes"
)

// HashLine is the length in bytes of one line of HashesFile.
const HashLine = 65

// Plan is the approved content of a snapshot.
type Plan struct {
	Source   Source     `json:"source"`
	Tables   []Planned  `json:"tables"`
	Excluded []Excluded `json:"excluded"`
}

// Planned is a table to include in a snapshot. Only excludes the rows of child tables.
type Planned struct {
	OID    uint32 `json:"oid"`
	Schema string `json:"schema"`
	Name   string `json:"name"`
	Only   bool   `json:"only,omitempty"`
}

// TableDir returns a table's directory in an export. Bytes other than lowercase letters, digits, _ and - are escaped as
// %XX, which prevents path traversal and collisions on case-insensitive file systems. A long name is truncated and ends
// in a hash.
func TableDir(schema, name string) string {
	folder := escaped(schema) + "." + escaped(name)
	const longest = 200
	if len(folder) > longest {
		folder = folder[:longest-17] + "~" + hashOf([]byte(folder))[:16]
	}
	return "data/" + folder
}

func escaped(name string) string {
	var b strings.Builder
	for i := range len(name) {
		c := name[i]
		if c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || c == '_' || c == '-' {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "%%%02X", c)
		}
	}
	return b.String()
}

func Describe(name, as string) (File, error) {
	f, err := os.Open(name)
	if err != nil {
		return File{}, err
	}
	h := sha256.New()
	n, err := io.Copy(h, f)
	return File{as, n, hex.EncodeToString(h.Sum(nil))}, errors.Join(err, f.Close())
}

// Sort sorts a manifest's files by path.
func Sort(files []File) {
	slices.SortFunc(files, func(a, b File) int { return strings.Compare(a.Path, b.Path) })
}
