package recorder

import "sync"

// A backlog runs tasks in the background, one at a time and in the order of their arrival. It has no limit, so that the
// test suite never waits for it.
type backlog struct {
	mu        sync.Mutex
	tasks     []func()
	isRunning bool
	worker    sync.WaitGroup
}

func (b *backlog) add(task func()) {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.tasks = append(b.tasks, task)
	if !b.isRunning {
		b.isRunning = true
		b.worker.Go(b.run)
	}
}

func (b *backlog) run() {
	for tasks := b.take(); len(tasks) > 0; tasks = b.take() {
		for _, task := range tasks {
			task()
		}
	}
}

// take removes all tasks. If there are none, the caller must end.
func (b *backlog) take() []func() {
	b.mu.Lock()
	defer b.mu.Unlock()

	tasks := b.tasks
	b.tasks = nil
	b.isRunning = len(tasks) > 0
	return tasks
}

// wait returns when all tasks have run. No task may be added meanwhile.
func (b *backlog) wait() { b.worker.Wait() }
