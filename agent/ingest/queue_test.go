package ingest

import (
	"testing"
	"testing/synctest"
	"time"

	"foreshadow/agent/capture"
	"foreshadow/agent/change"
	"foreshadow/agent/shadow"
)

// TestQueueBoundsFiles holds that large values that wait in files fill the queue too.
func TestQueueBoundsFiles(t *testing.T) {
	t.Parallel()
	q := newQueue()
	q.put(capture.Event{Tx: &change.Tx{Changes: []change.Change{{Op: change.Insert,
		After: []change.Value{{State: change.InFile, Text: []byte("value-1"), Size: 300 << 20}}}}, Last: true}})
	if !q.batchReady() || q.bytes <= queueBytes {
		t.Errorf("300 MB in a file count as %d bytes", q.bytes)
	}
}

// TestCollect holds that few changes wait for others to share their commit, and many only as long as more come.
func TestCollect(t *testing.T) {
	t.Parallel()
	store, err := shadow.Open(shadow.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	g := &Ingest{o: Options{Store: store}}
	for changes, want := range map[int]time.Duration{1: batchDelay, burstChanges: askDelay, batchChanges: 0} {
		synctest.Test(t, func(t *testing.T) {
			q, began := newQueue(), time.Now()
			q.put(capture.Event{Tx: &change.Tx{Changes: make([]change.Change, changes), Last: true}})
			if err := g.collect(t.Context(), q); err != nil || time.Since(began) != want {
				t.Errorf("%d changes waited for %s, want %s: %v", changes, time.Since(began), want, err)
			}
		})
	}
}
