package client

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestDismissFileBecomesAParameter(t *testing.T) {
	t.Parallel()
	c := testCommand{Upgrade: 18, DismissFile: filepath.Join(t.TempDir(), "list"),
		With: map[string]string{"dismiss": "ba9876543210"}}
	if _, err := c.withDismissed(); err == nil {
		t.Error("a missing file was accepted")
	}

	for content, want := range map[string]string{
		"0123456789ab # Ann's export\n": `"dismiss" = '0123456789ab ba9876543210'`,
		"0123":                          `list: invalid value for parameter "dismiss": "0123"`,
	} {
		if err := os.WriteFile(c.DismissFile, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		with, err := c.withDismissed()
		got := parameterList(with)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("file %q gives %q, want %q", content, got, want)
		}
	}
}
