package archive

import (
	"errors"
	"testing"
	"time"

	"foreshadow/agent/shadow/duckdb"
)

var errSealing = errors.New("a segment would be written")

// sourceAt is a Source at a fixed position. It fails with errSealing as soon as a segment is begun.
type sourceAt struct {
	Source
	db    *duckdb.DB
	place Place
}

func (s sourceAt) Connect() (*duckdb.Conn, error)           { return s.db.Connect() }
func (s sourceAt) Place(*duckdb.Conn, int64) (Place, error) { return s.place, nil }
func (sourceAt) Named(*duckdb.Conn, int64) (copies, values []File, err error) {
	return nil, nil, errSealing
}

func TestOnlyMeasurementsWaitForASeal(t *testing.T) {
	t.Parallel()
	db, err := duckdb.Open("", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()

	for name, c := range map[string]struct {
		place    Place
		age      time.Duration // of the last seal
		periodic bool
		want     error
	}{
		"recent measurements":  {Place{Aside: 1}, time.Hour, true, nil},
		"old measurements":     {Place{Aside: 1}, measurementSeals * time.Hour, true, errSealing},
		"a clock that was set": {Place{Aside: 1}, -100 * time.Hour, true, errSealing},
		"a requested seal":     {Place{Aside: 1}, 0, false, errSealing},
		"a change":             {Place{N: 1, Aside: 1}, 0, true, errSealing},
	} {
		a := Open(Options{Dir: t.TempDir(), Seal: time.Hour}, sourceAt{db: db, place: c.place})
		a.Start(&Manifest{SealedAt: time.Now().Add(-c.age)}, false)
		if err := a.sealOnce(c.periodic); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}
