package sidecar

import (
	"context"
	"fmt"
	"os"
	"sync"
	"syscall"
	"time"

	"foreshadow/cluster/kernel"
	"foreshadow/cluster/pace"
)

const (
	// heartbeatVariable tells the agent that heartbeatFD is a pipe to its supervisor.
	heartbeatVariable = "FORESHADOW_SUPERVISED"
	heartbeatFD       = 3
	// hangTimeout is short because PostgreSQL's shutdown waits for an answer from each replication client.
	hangTimeout = 10 * time.Second
)

// process is one run of the agent.
type process struct {
	pid        int
	heartbeats int           // read end of the pipe
	silence    time.Duration // since the last heartbeat
	exit       error         // nil until the process is reaped
}

func start(command []string) (*process, error) {
	var pipe [2]int
	if err := kernel.NonblockingPipe(pipe[:]); err != nil {
		return nil, err
	}
	defer func() { _ = syscall.Close(pipe[1]) }()

	pid, err := syscall.ForkExec(command[0], command, &syscall.ProcAttr{
		Env:   append(os.Environ(), heartbeatVariable+"=1"),
		Files: []uintptr{0, 1, 2, heartbeatFD: uintptr(pipe[1])},
	})
	if err != nil {
		_ = syscall.Close(pipe[0])
		return nil, err
	}
	return &process{pid: pid, heartbeats: pipe[0]}, nil
}

// reap reports whether the agent has exited. Process 1 also reaps the servers of earlier agents, because a zombie
// keeps its lock file valid.
func (p *process) reap() bool {
	wanted := p.pid
	if os.Getpid() == 1 {
		wanted = -1
	}

	for p.exit == nil {
		var status syscall.WaitStatus
		switch pid, _ := syscall.Wait4(wanted, &status, syscall.WNOHANG, nil); {
		case pid <= 0:
			return false
		case pid == p.pid && status.Signaled():
			p.exit = fmt.Errorf("signal: %v", status.Signal())
		case pid == p.pid:
			p.exit = fmt.Errorf("exit status %d", status.ExitStatus())
		}
	}
	return true
}

// isHung must be called once per checkInterval. It counts calls, so that a pause of the whole container is no hang.
func (p *process) isHung() bool {
	p.silence += checkInterval
	if n, _ := syscall.Read(p.heartbeats, make([]byte, 64)); n > 0 {
		p.silence = 0
	}
	return p.silence > hangTimeout
}

// stop sends a signal, and waits until the agent exits, the timeout passes or ctx ends.
func (p *process) stop(ctx context.Context, signal syscall.Signal, timeout time.Duration) {
	if p.reap() {
		return
	}
	_ = syscall.Kill(p.pid, signal) // the ID stays valid until it is reaped

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for range pace.Ticks(ctx, checkInterval/10) {
		if p.reap() {
			return
		}
	}
}

// close kills the agent if it is still running. Its servers stop with it.
func (p *process) close() {
	p.stop(context.Background(), syscall.SIGKILL, stopTimeout)
	_ = syscall.Close(p.heartbeats)
}

// StartHeartbeat reports to the agent's supervisor, if it has one, until stop is called.
func StartHeartbeat() (stop func()) {
	if os.Getenv(heartbeatVariable) == "" {
		return func() {}
	}
	_ = os.Unsetenv(heartbeatVariable) // child processes inherit neither the variable nor the pipe
	syscall.CloseOnExec(heartbeatFD)

	ctx, cancel := context.WithCancel(context.Background())
	var sender sync.WaitGroup
	sender.Go(func() {
		for range pace.Every(ctx, time.Second) {
			_, _ = syscall.Write(heartbeatFD, []byte{0}) // the supervisor acts on a missing heartbeat
		}
	})
	return func() {
		cancel()
		sender.Wait()
	}
}
