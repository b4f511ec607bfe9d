package console

import (
	"crypto/rand"
	"crypto/sha256"
	"sync"
	"time"
)

// The idle timeout and maximum lifetime of a sign-in, and the number of sign-ins per login.
const (
	idleTime  = time.Hour
	visitTime = 12 * time.Hour
	maxVisits = 10
)

// visit is a browser sign-in.
type visit struct {
	user     string
	verifier string // the verifier at sign-in
	begun    time.Time
	seen     time.Time
}

// visits stores sign-ins by cookie hash. The zero value is ready to use.
type visits struct {
	mu  sync.Mutex
	all map[[sha256.Size]byte]*visit
}

// begin starts a visit and returns its cookie. If the login has too many visits, the oldest ends.
func (v *visits) begin(user, verifier string, now time.Time) (cookie string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.all == nil {
		v.all = map[[sha256.Size]byte]*visit{}
	}
	var oldest [sha256.Size]byte
	count := 0
	for key, other := range v.all {
		switch {
		case other.expired(now):
			delete(v.all, key)
		case other.user == user:
			if count++; count == 1 || other.begun.Before(v.all[oldest].begun) {
				oldest = key
			}
		}
	}
	if count >= maxVisits {
		delete(v.all, oldest)
	}
	cookie = rand.Text()
	v.all[sha256.Sum256([]byte(cookie))] = &visit{user: user, verifier: verifier, begun: now, seen: now}
	return cookie
}

func (v *visit) expired(now time.Time) bool {
	return now.Sub(v.seen) > idleTime || now.Sub(v.begun) > visitTime
}

// find returns a cookie's visit and resets its idle timeout.
func (v *visits) find(cookie string, now time.Time) (found visit, ok bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	key := sha256.Sum256([]byte(cookie))
	known := v.all[key]
	if known == nil {
		return visit{}, false
	}
	if known.expired(now) {
		delete(v.all, key)
		return visit{}, false
	}
	known.seen = now
	return *known, true
}

func (v *visits) end(cookie string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.all, sha256.Sum256([]byte(cookie)))
}
