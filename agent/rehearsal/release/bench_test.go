package release

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"foreshadow/cluster/durable"
	"foreshadow/cluster/kernel"
)

var copyGB = flag.Int("copy-gb", 1, "size of the instance in BenchmarkCopyInstance, in GB")

// BenchmarkCopyInstance copies a running instance and starts the copy, in the file system of TMPDIR. Files that no table
// uses stand in for the rows, because neither step reads the contents of tables.
func BenchmarkCopyInstance(b *testing.B) {
	i := newTestInstance(b)
	content := bytes.Repeat([]byte{1}, 256<<20)
	for n := range *copyGB * 4 {
		path := filepath.Join(i.Dir, i.ID, "base", "1", fmt.Sprint("999999.", n+1))
		if err := os.WriteFile(path, content, 0o600); err != nil || durable.Sync(path) != nil {
			b.Fatal("could not write ", path, err)
		}
	}
	b.Log("reflinks:", kernel.Reflinks(i.Dir))
	for b.Loop() {
		c, err := i.Copy(b.Context(), "next")
		if err != nil {
			b.Fatal(err)
		}
		b.StopTimer()
		c.Release()
		b.StartTimer()
	}
}
