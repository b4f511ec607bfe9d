package shadow

import "sync"

// writerLock is the one lock that the parts of a DB share. There is one writer connection, and each of its transactions
// changes the journal, the tables and the pending changes together, so these cannot have separate locks. During a DuckDB
// checkpoint they are read-only: readers proceed and writers wait.
type writerLock struct {
	mu       sync.Mutex
	readOnly chan struct{} // closed when the read-only period ends; nil outside one
}

// Lock acquires the lock and waits until writing is allowed.
func (l *writerLock) Lock() {
	l.mu.Lock()
	l.waitWritable()
}

// Read acquires the lock for reading. Call waitWritable before changing anything.
func (l *writerLock) Read() { l.mu.Lock() }

// ReadFor is like Read. A reader of the past also waits for a running checkpoint, because its change log queries would
// otherwise wait while holding the lock.
func (l *writerLock) ReadFor(past bool) {
	if l.Read(); past {
		l.waitWritable()
	}
}

// Unlock releases the lock.
func (l *writerLock) Unlock() { l.mu.Unlock() }

// waitWritable waits until writing is allowed, and reports whether it released the lock to wait.
func (l *writerLock) waitWritable() (waited bool) {
	for ; l.readOnly != nil; waited = true {
		ended := l.readOnly
		l.mu.Unlock()
		<-ended
		l.mu.Lock()
	}
	return waited
}

// whileReadOnly releases the lock to readers only while f runs. f must not change anything that they see.
func (l *writerLock) whileReadOnly(f func()) {
	ended := make(chan struct{})
	l.readOnly = ended
	l.mu.Unlock()
	f()
	l.mu.Lock()
	l.readOnly = nil
	close(ended)
}
