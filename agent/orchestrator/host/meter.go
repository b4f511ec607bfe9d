package host

import (
	"context"
	"time"
)

// Meter reads the CPU times of a server's host. Times that the kernel does not provide are zero.
type Meter interface {
	CPUTimes(ctx context.Context, backend uint32) (CPUTimes, error)
	Usage(ctx context.Context) (Usage, error)
}

// CPUTimes is how long a process has run, and how long it was ready to run but had to wait for a CPU.
type CPUTimes struct {
	Running, Waiting time.Duration
	ReadBytes        int64 `json:",omitzero"` // from the disk rather than the page cache
}

// Since returns the increase since an earlier reading, or zeros if either is unknown.
func (t CPUTimes) Since(earlier CPUTimes) CPUTimes {
	if earlier == (CPUTimes{}) {
		return CPUTimes{}
	}
	return CPUTimes{max(0, t.Running-earlier.Running), max(0, t.Waiting-earlier.Waiting), max(0, t.ReadBytes-earlier.ReadBytes)}
}

// Usage is the cumulative CPU time of a host, and the part of it that one server has used.
type Usage struct{ Busy, Idle, Server time.Duration }

// Since returns the increase since an earlier reading, or zeros if either is unknown.
func (u Usage) Since(earlier Usage) Usage {
	if u == (Usage{}) || earlier == (Usage{}) {
		return Usage{}
	}
	return Usage{u.Busy - earlier.Busy, u.Idle - earlier.Idle, u.Server - earlier.Server}
}

// Saturated reports whether the CPUs were over 90% busy, and mostly with other processes than the server's. Latencies of
// such a period say little about the statements.
func (u Usage) Saturated() bool { return u.Busy > 9*u.Idle && u.Busy > 2*u.Server }
