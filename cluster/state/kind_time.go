package state

import (
	"strconv"
	"time"
)

func resetAmount(r *Request) Millis {
	n, _ := strconv.ParseInt(r.Args[ArgBack], 10, 64)
	return Millis(n)
}

func checkTime(d *data, r *Request) *Refusal {
	if b := resetAmount(r); b <= 0 || b >= d.Clock {
		return refuse(codeInvalid, "the time cannot be set back by %q milliseconds", r.Args[ArgBack])
	}
	return nil
}

// resetTime is the only operation that moves the replicated time backward. Open requests become stale, because their
// hashes cover expiry times that are now wrong.
func resetTime(x *step, r *Request) string {
	x.d.Clock -= resetAmount(r)
	for _, o := range x.d.Requests {
		switch {
		case o.Phase.Open():
			x.move(o, Stale, "cluster", "STALE", "the cluster's time was corrected")
		case o.Phase == Executing && o != r:
			o.Lease = x.d.Clock + LeaseTTL
		}
	}
	for id, o := range x.d.Ops { // the result is independent of map order
		o.At = min(o.At, x.d.Clock)
		x.d.Ops[id] = o
	}
	for i := range x.d.recent {
		x.d.recent[i].at = min(x.d.recent[i].at, x.d.Clock)
	}
	for login, s := range x.d.Spent {
		s.At = min(s.At, x.d.Clock)
		x.d.Spent[login] = s
	}
	return "the time went back by " + resetAmount(r).Duration().Round(time.Second).String()
}
