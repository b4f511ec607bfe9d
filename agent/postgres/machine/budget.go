package machine

import "cmp"

// Budget divides the agent's memory limit, in bytes. agent/shadow/DESIGN.md#the-memory-budget gives the formula.
type Budget struct {
	Total   int64
	Shadow  int64 // DuckDB's memory limit
	Process int64 // the agent's process: Shadow, Heap, and what DuckDB allocates outside its limit
	Heap    int64 // Go's soft limit
	Mirror  int64 // the private PostgreSQL server; local instances have the rest
}

// Divide returns the budget for a total limit and a limit of DuckDB. Either may be 0 for its default.
//
// The defaults do not suit every schema. A table normally takes at least 256 kB, and one of 1,600 columns needs 420 MB
// of Shadow. Thousands of consecutive values just under 64 kB need a Total of 4 GB for each such column, and a query
// that reads larger values can need their whole size. If memory runs out, all of the agent's processes are killed
// together, unless systemd has OOMPolicy=continue or the kubelet has singleProcessOOMKill.
func Divide(total, shadow int64) Budget {
	total = cmp.Or(total, 4*max(shadow, 1<<30))
	shadow = cmp.Or(shadow, total/4)
	rest := max(total-shadow, 384<<20) // unattainable limits would only make every statement fail
	// In a small budget, the process also takes the share of instances.
	overhead := max(rest/3, min(rest*2/3, 512<<20))
	return Budget{Total: total, Shadow: shadow, Process: shadow + overhead, Heap: overhead / 2, Mirror: rest / 3}
}

// Threshold returns the size at which the process must stop growing. It leaves a margin for running statements, and
// always exceeds Shadow, which DuckDB fills with its cache.
func (b Budget) Threshold() int64 { return b.Process - b.Heap/2 }

// MaxClients is the number of concurrent clients if memory suffices.
const MaxClients = 200

// Clients returns how many clients' backends in the private server fit beside the agent's process. Their catalog caches
// remain between statements, so canceling statements cannot limit this memory.
func (b Budget) Clients() int {
	const backend, fewest = 6 << 20, 20
	if b.Total == 0 {
		return MaxClients
	}
	return int(min(max((b.Total-b.Process)/backend, fewest), MaxClients))
}
