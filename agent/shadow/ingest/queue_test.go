package ingest

import (
	"testing"
	"testing/synctest"
	"time"

	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/shadow/change"
)

func TestSpooledValuesCountTowardQueueLimit(t *testing.T) {
	t.Parallel()
	q := newQueue()
	q.put(capture.Event{Tx: &change.Tx{Changes: []change.Change{{Op: change.Insert,
		After: []change.Value{{State: change.InFile, Text: []byte("value-1"), Size: 300 << 20}}}}, Last: true}})
	if !q.batchReady() || q.bytes <= queueBytes {
		t.Errorf("300 MB in a file count as %d bytes", q.bytes)
	}
}

func TestBatchWaitsUnlessFullOrBacklogEnds(t *testing.T) {
	t.Parallel()
	store, err := shadow.Open(t.Context(), shadow.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	g := &Ingest{o: Options{Store: store}}
	for _, c := range []struct {
		changes int
		backlog bool
		want    time.Duration
	}{{1, false, batchDelay}, {batchChanges - 1, false, batchDelay}, {1, true, readerPollInterval}, {batchChanges, false, 0}} {
		synctest.Test(t, func(t *testing.T) {
			q, began := newQueue(), time.Now()
			q.put(capture.Event{Tx: &change.Tx{Changes: make([]change.Change, c.changes), Last: true}})
			if err := g.collect(t.Context(), q, c.backlog); err != nil || time.Since(began) != c.want {
				t.Errorf("%+v waited for %s: %v; want %v", c, time.Since(began), err, c.want)
			}
		})
	}
}
