package postgres

import "syscall"

// Freeze suspends all processes of a running server except the one with PID but, which can then report a state that no
// longer changes. That process may block on a lock held by a suspended one, so use a short timeout, then thaw and
// retry. Kill also works on a frozen server.
func (s *Server) Freeze(but int) (thaw func()) {
	postmaster := s.PID()
	if postmaster == 0 {
		return func() {}
	}
	stopped := []int{postmaster}
	for _, child := range stopAndListChildren(postmaster) {
		if child != but {
			_ = syscall.Kill(child, syscall.SIGSTOP)
			stopped = append(stopped, child)
		}
	}
	return func() {
		for _, pid := range stopped {
			_ = syscall.Kill(pid, syscall.SIGCONT)
		}
	}
}
