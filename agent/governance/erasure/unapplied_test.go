package erasure

import (
	"log/slog"
	"testing"

	"foreshadow/agent/database"
	"foreshadow/agent/database/cache"
	"foreshadow/cluster/state"
)

func newGuard(databases *database.Set) *Guard {
	return &Guard{Databases: databases, SharesHistory: func(agent string) bool { return agent == "a" },
		Alert: func(database.Alert) {}, Log: slog.New(slog.DiscardHandler), seen: map[uint64]bool{}}
}

// fillCache returns a function that reports whether a new cache of the agent still has its value.
func fillCache(databases *database.Set) (hasValue func() bool) {
	c := databases.Caches.New()
	_, store := cache.Load[bool](c, "key", nil)
	store(true)
	return func() bool {
		value, _ := cache.Load[bool](c, "key", nil)
		return value
	}
}

func TestGuardChecksOnlyErasuresThatChangedItsHistory(t *testing.T) {
	t.Parallel()
	elsewhere, empty := requestFor(t, 3, state.Executed, Plan{}), requestFor(t, 4, state.Executed, Plan{})
	elsewhere.Target.Agent = "b"
	empty.Message = "ERASE COLUMN a.b.c: erased from 0 row versions and 0 changes. Not erased: anything"
	requests := []state.Request{requestFor(t, 1, state.Executed, Plan{}), requestFor(t, 2, state.Executing, Plan{}), elsewhere,
		empty, requestFor(t, 5, state.Executed, Plan{}), requestFor(t, 6, state.Executed, Plan{Repeats: 5}),
		requestFor(t, 8, state.Executed, Plan{Repeats: 7}), requestFor(t, 7, state.Executed, Plan{}),
		{ID: 9, Kind: state.MaskColumn, Phase: state.Executed, Plan: "{}", Target: state.Target{Agent: "a"}}}

	g := newGuard(&database.Set{})
	g.add(requests)
	g.add(requests)
	var checked []uint64
	for _, u := range g.unapplied {
		checked = append(checked, u.request.ID)
	}
	wantEqual(t, "checked requests", checked, []uint64{1, 6, 8})
}

func TestObserverEmptiesItsCachesOnceForEachErasure(t *testing.T) {
	t.Parallel()
	g := newGuard(&database.Set{})
	keepsCache := func(phase state.Phase) bool {
		hasValue := fillCache(g.Databases)
		g.add([]state.Request{requestFor(t, 1, phase, Plan{})})
		g.compare()
		return hasValue()
	}

	wantEqual(t, "keeps the cache for an open request", keepsCache(state.Executing), true)
	wantEqual(t, "keeps the cache after the execution", keepsCache(state.Executed), false)
	wantEqual(t, "keeps the cache at the next comparison", keepsCache(state.Executed), true)
}
