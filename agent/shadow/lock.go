package shadow

import "sync"

// lock guards the state. During a DuckDB checkpoint the state is read-only: readers proceed and writers wait.
type lock struct {
	mu       sync.Mutex
	readOnly chan struct{} // closed when the read-only period ends; nil outside one
}

// Lock acquires the lock and waits until the state is writable.
func (l *lock) Lock() {
	l.mu.Lock()
	l.waitWritable()
}

// Read acquires the lock for reading. Call waitWritable before changing the state.
func (l *lock) Read() { l.mu.Lock() }

// Unlock releases the lock.
func (l *lock) Unlock() { l.mu.Unlock() }

// waitWritable waits until the state is writable, and reports whether it released the lock to wait.
func (l *lock) waitWritable() (waited bool) {
	for ; l.readOnly != nil; waited = true {
		ended := l.readOnly
		l.mu.Unlock()
		<-ended
		l.mu.Lock()
	}
	return waited
}

// whileReadOnly releases the lock to readers only while f runs. f must not change anything that they see.
func (l *lock) whileReadOnly(f func()) {
	ended := make(chan struct{})
	l.readOnly = ended
	l.mu.Unlock()
	f()
	l.mu.Lock()
	l.readOnly = nil
	close(ended)
}
