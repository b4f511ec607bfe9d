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

// The files of a table's folder.
const (
	RowsFile   = "rows.parquet"
	SaltsFile  = "salts.parquet" // of each row in turn
	HashesFile = "hashes"
)

// HashLine is how many bytes the hash of a row takes in the file hashes.
const HashLine = 65

// Plan is what is approved with a snapshot.
type Plan struct {
	Source   Source     `json:"source"`
	Tables   []Planned  `json:"tables"`
	Excluded []Excluded `json:"excluded"`
}

// Planned is a table that a snapshot is to hold. Only leaves out the rows of its child tables.
type Planned struct {
	OID    uint32 `json:"oid"`
	Schema string `json:"schema"`
	Name   string `json:"name"`
	Only   bool   `json:"only,omitempty"`
}

// Folder is a table's folder in an export. Names are the users' text: all but small letters, digits, _ and - is written
// as %XX, so that no name leads elsewhere and no two are one on a system that takes A for a. A very long one ends in
// its hash.
func Folder(schema, name string) string {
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

// Describe reads a file and says what a manifest has of it.
func Describe(name, as string) (File, error) {
	f, err := os.Open(name)
	if err != nil {
		return File{}, err
	}
	h := sha256.New()
	n, err := io.Copy(h, f)
	return File{as, n, hex.EncodeToString(h.Sum(nil))}, errors.Join(err, f.Close())
}

// Sort brings the files of a manifest into their order.
func Sort(files []File) {
	slices.SortFunc(files, func(a, b File) int { return strings.Compare(a.Path, b.Path) })
}
