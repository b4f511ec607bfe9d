package postgres

import (
	"testing"

	"foreshadow/sql/history"
)

func TestControlFileIsParsedOrRefused(t *testing.T) {
	t.Parallel()
	f, err := parseControlFile(`Database system identifier:           7300000000000000001
Database cluster state:               shut down
Latest checkpoint location:           1A/30CD780
Latest checkpoint's TimeLineID:       3
Latest checkpoint's NextXID:          2:745
`)
	want := ControlFile{State: "shut down", SystemID: "7300000000000000001", Timeline: 3, Checkpoint: history.LSN(0x1A030CD780),
		NextXID: 2<<32 | 745}
	if err != nil || f != want {
		t.Errorf("parseControlFile = %+v, %v; want %+v", f, err, want)
	}
	if _, err := parseControlFile("pg_controldata: error: could not open file"); err == nil {
		t.Error("an error message was parsed as a control file")
	}
}
