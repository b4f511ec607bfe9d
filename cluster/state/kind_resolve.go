package state

import "strconv"

func checkResolve(d *data, r *Request) *Refusal {
	id, err := strconv.ParseUint(r.Args[ArgRequest], 10, 64)
	if err != nil || id == 0 || id > d.proposed() {
		return refuse(codeUndefined, "request %s does not exist", strconv.Quote(r.Args[ArgRequest]))
	}
	if o := r.Args[ArgOutcome]; o != "executed" && o != "failed" {
		return refuse(codeInvalid, "a request is resolved as executed or failed, not %q", o)
	}
	o := d.find(id)
	if o == nil {
		return refuse(codeNotInState, "request %d has ended", id)
	}
	if o.Phase != Indeterminate {
		return refuse(codeNotInState, "request %d is %s, not INDETERMINATE", id, o.Phase)
	}
	return nil
}

// resolve ends an indeterminate request with the outcome that both accounts approved.
func resolve(x *step, r *Request) string {
	id, _ := strconv.ParseUint(r.Args[ArgRequest], 10, 64) // validated by checkResolve
	o := x.d.find(id)
	detail := "resolved by request " + strconv.FormatUint(r.ID, 10)
	if r.Args[ArgOutcome] == "failed" {
		x.move(o, Failed, "cluster", "FAIL", detail)
		return "request " + r.Args[ArgRequest] + " is FAILED"
	}
	kinds[o.Kind].effect(x, o)
	x.move(o, Executed, "cluster", "EXECUTE", detail)
	return "request " + r.Args[ArgRequest] + " is EXECUTED"
}
