package raftnode

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestReloadedCAIssuesCompatibleCertificates(t *testing.T) {
	t.Parallel()
	dir, now := t.TempDir(), time.Now()
	if _, err := OpenCA(dir, "shops"); !errors.Is(err, os.ErrNotExist) {
		t.Fatalf("a folder without a CA: %v, want ErrNotExist", err)
	}
	if _, err := NewCA("shops.", now); err == nil {
		t.Error("a name was accepted that no certificate can carry")
	}

	made, err := NewCA("shops", now)
	if err != nil {
		t.Fatal(err)
	}
	if err := made.Save(dir); err != nil {
		t.Fatal(err)
	}

	if err := made.Save(dir); err == nil {
		t.Error("a CA was overwritten")
	}
	if _, err := OpenCA(dir, "other"); !errors.Is(err, ErrOtherCluster) {
		t.Errorf("the CA of another cluster: %v, want ErrOtherCluster", err)
	}
	read, err := OpenCA(dir, "shops")
	if err != nil {
		t.Fatal(err)
	}

	files, err := read.Issue(filepath.Join(dir, "a"), "a", now)
	if err != nil {
		t.Fatal(err)
	}
	files.CAFile = filepath.Join(dir, "ca.crt") // as an agent that never saw the second run has it
	if err := files.check("a"); err != nil {
		t.Errorf("the certificate is not accepted: %v", err)
	}
	if err := files.check("b"); err == nil {
		t.Error("the certificate is accepted for another agent")
	}
}
