// Package cache keeps values of rows in memory between operations, and forgets them when they may no longer be used. An
// erasure empties all caches of the agent, and an entry ends with any of the rights under which it was read. The package
// never writes a value to disk. agent/rehearsal/DESIGN.md lists the caches.
package cache

import (
	"slices"
	"sync"
	"weak"
)

// Group holds the caches of an agent. The zero value is empty and safe for concurrent use.
type Group struct {
	mu      sync.Mutex
	members []weak.Pointer[Cache] // weak, so that a cache ends with its owner
}

// New returns an empty cache. If g is nil, the cache belongs to no group.
func (g *Group) New() *Cache {
	c := &Cache{entries: map[any]entry{}}
	if g == nil {
		return c
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	g.members = slices.DeleteFunc(g.members, func(member weak.Pointer[Cache]) bool { return member.Value() == nil })
	g.members = append(g.members, weak.Make(c))
	return c
}

// Forget empties all caches, and discards what running operations store in them later. Call it after the values have
// become unreadable at their source.
func (g *Group) Forget() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, member := range g.members {
		if c := member.Value(); c != nil {
			c.forget()
		}
	}
}

// Cache holds values by key. It is safe for concurrent use.
type Cache struct {
	mu      sync.Mutex
	entries map[any]entry
	epoch   uint64 // counts the calls of forget
}

type entry struct {
	value  any
	rights Rights
}

func (c *Cache) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.entries)
	c.epoch++
}

// Load returns a key's value, or the zero value if there is none or if it was read under a right that rights lacks. store
// sets a new value. Call Load before reading that value, because store does nothing after a later Forget.
func Load[V any](c *Cache, key any, rights Rights) (value V, store func(V)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !rights.Include(c.entries[key].rights) {
		delete(c.entries, key)
	}

	value, _ = c.entries[key].value.(V)
	epoch := c.epoch
	return value, func(value V) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.epoch == epoch {
			c.entries[key] = entry{value, rights}
		}
	}
}

// Rights describes what an operation may read. The texts are only compared.
type Rights []string

// Include reports whether r has all the other rights.
func (r Rights) Include(other Rights) bool {
	held := make(map[string]bool, len(r))
	for _, right := range r {
		held[right] = true
	}
	return !slices.ContainsFunc(other, func(right string) bool { return !held[right] })
}
