package shadow

import "sync"

// lock guards the state. During a DuckDB checkpoint the state is read-only: readers proceed and writers wait.
type lock struct {
	mu      sync.Mutex
	resting chan struct{} // closed when the read-only period ends; nil outside one
}

// Lock acquires the lock and waits until the state is writable.
func (l *lock) Lock() {
	l.mu.Lock()
	l.wake()
}

// Read acquires the lock for reading. Call wake before changing the state.
func (l *lock) Read() { l.mu.Lock() }

// Unlock releases the lock.
func (l *lock) Unlock() { l.mu.Unlock() }

// wake waits until the state is writable, and reports whether it released the lock to wait.
func (l *lock) wake() (waited bool) {
	for ; l.resting != nil; waited = true {
		ended := l.resting
		l.mu.Unlock()
		<-ended
		l.mu.Lock()
	}
	return waited
}

// rest releases the lock to readers only while f runs. f must not change anything that they see.
func (l *lock) rest(f func()) {
	ended := make(chan struct{})
	l.resting = ended
	l.mu.Unlock()
	f()
	l.mu.Lock()
	l.resting = nil
	close(ended)
}
