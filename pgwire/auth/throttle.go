package auth

import (
	"crypto/sha256"
	"net/netip"
	"sync"
	"time"
)

// Failed passwords are counted per user and source, and per source. A success resets only the first count, so trying
// many users or owning one login does not help an attacker. The source's count does not apply to users who have
// authenticated from it, so one stale password cannot lock out a shared address.
const (
	freeForUser   = 3
	freeForSource = 20
	firstDelay    = time.Second
	longestDelay  = 8 * time.Second
	forgetAfter   = 5 * time.Minute
	maxKeys       = 8192
)

// Throttle slows down password guessing. It never locks a login, because an attacker could then lock out its owner.
type Throttle struct {
	mu   sync.Mutex
	keys map[[sha256.Size]byte]*failures

	proved map[[sha256.Size]byte]bool // source and user pairs that have authenticated
}

// failures counts the failures of one key. free is the earliest time of the next attempt.
type failures struct {
	count      int
	last, free time.Time
}

// NewThrottle returns an empty Throttle.
func NewThrottle() *Throttle {
	return &Throttle{keys: map[[sha256.Size]byte]*failures{}, proved: map[[sha256.Size]byte]bool{}}
}

// Source returns a client's throttling key: an IPv4 address, the /64 of an IPv6 address, or remote unchanged.
func Source(remote string) string {
	ap, err := netip.ParseAddrPort(remote)
	if err != nil {
		return remote
	}
	addr := ap.Addr().Unmap()
	if p, err := addr.Prefix(64); err == nil { // an IPv4 address has only 32 bits
		return p.String()
	}
	return addr.String()
}

func keysOf(source, user string) (forUser, forSource [sha256.Size]byte) {
	return sha256.Sum256([]byte(source + "\x00" + user)), sha256.Sum256([]byte(source))
}

// Wait reserves the next password attempt for this source and user, and returns the delay until then. Concurrent
// attempts are queued; ok is false if the queue is too long.
func (t *Throttle) Wait(source, user string, now time.Time) (d time.Duration, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()

	byUser, bySource := keysOf(source, user)
	for _, k := range []struct {
		key  [sha256.Size]byte
		free int
	}{{byUser, freeForUser}, {bySource, freeForSource}} {
		f := t.keys[k.key]
		if k.key == bySource && t.proved[byUser] || f == nil || f.count < k.free || now.Sub(f.last) > forgetAfter {
			continue
		}
		at := now
		if f.free.After(now) {
			at = f.free
		}
		if at.Sub(now) > longestDelay {
			return 0, false
		}
		f.free = at.Add(firstDelay << min(f.count-k.free, 3)) // doubles with each failure, up to longestDelay
		d = max(d, f.free.Sub(now))
	}
	return min(d, longestDelay), true
}

// Failed counts a wrong password.
func (t *Throttle) Failed(source, user string, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	byUser, bySource := keysOf(source, user)
	for _, key := range [][sha256.Size]byte{byUser, bySource} {
		f := t.keys[key]
		if f == nil {
			t.makeRoom(now)
			f = &failures{}
			t.keys[key] = f
		}
		if now.Sub(f.last) > forgetAfter {
			f.count = 0
		}
		f.count++
		f.last = now
	}
}

// Succeeded resets a user's failures from this source.
func (t *Throttle) Succeeded(source, user string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	byUser, _ := keysOf(source, user)
	delete(t.keys, byUser)
	if len(t.proved) >= maxKeys {
		clear(t.proved)
	}
	t.proved[byUser] = true
}

// makeRoom bounds memory by evicting expired keys, or else the oldest key.
func (t *Throttle) makeRoom(now time.Time) {
	if len(t.keys) < maxKeys {
		return
	}
	var oldest [sha256.Size]byte
	oldestAt := now
	for k, f := range t.keys {
		if now.Sub(f.last) > forgetAfter {
			delete(t.keys, k)
		} else if !f.last.After(oldestAt) {
			oldest, oldestAt = k, f.last
		}
	}
	if len(t.keys) >= maxKeys {
		delete(t.keys, oldest)
	}
}
