package risk

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sort"
	"time"

	"foreshadow/forecast"
	"foreshadow/sql/units"
)

// Verdict rates a change's effect on clients.
type Verdict string

// Clients barely notice a safe change. A careful one needs lock_timeout, a quiet hour or prepared clients. A dangerous
// one blocks clients for too long, fills the disk or breaks their statements. A change that fails has no effect.
// The verdict is unknown if a part of the change is missing from the script.
const (
	Safe      Verdict = "safe"
	Careful   Verdict = "careful"
	Unknown   Verdict = "unknown"
	Dangerous Verdict = "dangerous"
	Fails     Verdict = "fails"
)

var severity = map[Verdict]int{Safe: 0, Careful: 1, Unknown: 2, Dangerous: 3, Fails: 4}

// Verdict thresholds in seconds: two for how long clients are blocked, and one for how long a change waits for older
// transactions.
const (
	maxSafeStall   = 1
	dangerousStall = 10
	longWait       = 60
)

// Finding is the effect of a step on one relation at the horizon.
type Finding struct {
	Effect
	Known       bool // whether the relation's size is known
	Kept        bool // the lock is held mostly for later statements of the transaction
	Rows, Bytes forecast.Quantiles
	Hold        forecast.Quantiles // seconds from acquiring the lock to the end of the transaction
	// Wait is the expected time in seconds to acquire the lock. Later statements queue behind it.
	Wait    float64
	Longest LongestHold // of a conflicting lock
	// Conflicting is the weekly mean rate of statements that would be blocked, per second, or NaN if the load is
	// unknown.
	Conflicting float64
	Queued      float64 // total blocked statements at that rate
	Verdict     Verdict
	Because     string
	BestHour    time.Time // the coming hour with the fewest blocked statements
	AtBest      float64   // Conflicting in BestHour
	QueuedBest  float64   // Queued in BestHour
}

// Assessment is a step with its effects at the horizon.
type Assessment struct {
	Step
	Findings   []Finding // for relations that clients use; tables include their indexes and sequences
	Disk, WAL  float64   // bytes, at the median size
	ReplicaLag float64   // seconds
	Broken     []string  // observed statements that would fail
	BrokenRate float64   // their calls per second
	Verdict    Verdict
	Because    string
	// ChangesOn is the first day on which the verdict changes at the median size, or zero if it does not change within
	// the forecast.
	ChangesOn time.Time
	EarlyOn   time.Time // the same at the 90th percentile
	Becomes   Verdict
	Rates     Rates // rates used for the durations
}

// Assess evaluates steps against an outlook on a future day. The verdict uses the median size and the weekly mean load.
func Assess(steps []Step, c *Catalog, o *Outlook, day int) []Assessment {
	o = o.renewed()
	days := max(day, len(o.Load))
	for _, t := range o.Tables {
		days = max(days, len(t.Days))
	}
	at, s := make([]Assessment, len(steps)), &scriptCosts{Outlook: o, steps: steps, days: map[int][]held{}}
	for i := range steps {
		at[i] = s.assess(i, c, day, median)
	}
	for i := range at {
		at[i].ChangesOn, at[i].Becomes = s.nextVerdict(i, c, at[i].Verdict, day, days, median)
		at[i].EarlyOn, _ = s.nextVerdict(i, c, at[i].Verdict, day, days, high)
	}
	return at
}

// Worst returns the index of the first statement with the most severe verdict, which is the script's verdict.
func Worst(all []Assessment) (worst int) {
	for i := range all {
		if severity[all[i].Verdict] > severity[all[worst].Verdict] {
			worst = i
		}
	}
	return worst
}

// Indexes of the size quantiles.
const (
	low = iota
	median
	high
)

func quantile(q forecast.Quantiles, point int) float64 {
	return [...]float64{low: q.P10, median: q.P50, high: q.P90}[point]
}

// stride is the number of days between sampled verdicts. A verdict that lasts for less time can be missed.
const stride = 28

// nextVerdict finds the first day with a different verdict. It scans in strides before bisecting, because load can fall and
// the verdict is not monotonic.
func (o *scriptCosts) nextVerdict(i int, c *Catalog, now Verdict, day, days, point int) (time.Time, Verdict) {
	verdict := func(d int) Verdict { return o.assess(i, c, d, point).Verdict }
	if v := verdict(day); v != now && day < days { // the 90th percentile already differs
		return o.Now.AddDate(0, 0, day), v
	}
	for from := day; from < days; from += stride {
		to := min(from+stride, days)
		if verdict(to) == now {
			continue
		}
		first := from + 1 + sort.Search(to-from-1, func(k int) bool { return verdict(from+1+k) != now })
		return o.Now.AddDate(0, 0, first), verdict(first)
	}
	return time.Time{}, ""
}

// scriptCosts caches the costs of a script's steps by day.
type scriptCosts struct {
	*Outlook
	steps []Step
	days  map[int][]held
}

// held is a step's own cost, and how long its locks are held including the rest of its transaction, for each size
// quantile.
type held struct {
	own     [3]cost
	seconds [3]float64
	untimed string // access method of an index build whose duration is unknown
}

// at returns the costs of all steps at a day.
func (o *scriptCosts) at(day int) []held {
	if all := o.days[day]; all != nil {
		return all
	}
	all := make([]held, len(o.steps))
	for i := len(all) - 1; i >= 0; i-- {
		h := held{own: o.costs(o.steps[i], day)}
		h.untimed = h.own[median].untimed
		for k := range h.own {
			h.seconds[k] = h.own[k].seconds
			if i+1 < len(all) && o.steps[i+1].Group == o.steps[i].Group { // locks are held until the transaction ends
				h.seconds[k] += all[i+1].seconds[k] + o.wait(o.steps[i+1])
				h.untimed = cmp.Or(h.untimed, all[i+1].untimed)
			}
		}
		all[i] = h
	}
	o.days[day] = all
	return all
}

func (o *scriptCosts) assess(i int, c *Catalog, day, point int) Assessment {
	a := Assessment{Step: o.steps[i], Verdict: Safe, Rates: o.basis(o.steps[i], day)}
	h := o.at(day)[i]
	a.Disk, a.WAL = h.own[point].disk, h.own[point].wal
	a.ReplicaLag = a.WAL / o.Rates.Replay
	for _, e := range o.steps[i].clientEffects() {
		f := o.finding(c, e, o.steps[i].GivesUp, day, point, h)
		a.Findings = append(a.Findings, f)
		a.worse(f.Verdict, f.Because)
	}
	o.judge(&a, c, o.grown(day, point))
	if slices.ContainsFunc(a.Findings, func(f Finding) bool { return f.Kept && f.Verdict != Safe }) {
		a.Notes = append(slices.Clone(a.Notes),
			"the lock is kept until COMMIT, including the later statements: run each statement in a separate transaction")
	}
	a.Because = cmp.Or(a.Because, "nothing that clients do waits for more than a moment")
	return a
}

func (a *Assessment) worse(v Verdict, because string) {
	if severity[v] > severity[a.Verdict] || a.Because == "" && v == a.Verdict {
		a.Verdict, a.Because = v, because
	}
}

// judge adds risks other than waiting: disk, broken clients and errors. grown is the growth factor of the load.
func (o *Outlook) judge(a *Assessment, c *Catalog, grown float64) {
	if known(o.DiskFree) && a.Disk > o.DiskFree {
		a.worse(Dangerous, fmt.Sprintf("it needs %s of disk, and %s are free", units.Size(a.Disk), units.Size(o.DiskFree)))
	}
	if a.Incomplete {
		a.worse(Unknown, OmittedReason)
	}
	if a.Untried != "" {
		a.worse(Careful, "whether it runs could not be tried: "+a.Untried)
	}

	breaks := a.Breaks
	a.Breaks = nil
	for _, b := range breaks {
		var texts []string
		if b.Relation != nil {
			var calls float64
			texts, calls = o.broken(c, b)
			a.Broken, a.BrokenRate = append(a.Broken, texts...), a.BrokenRate+grown*calls
		}
		if b.Omitted != "" && !b.Certain && len(texts) == 0 { // clients already supply the column
			continue
		}
		a.Breaks = append(a.Breaks, b)
		if len(texts) > 0 && (b.Certain || b.Omitted != "") {
			a.worse(Dangerous, fmt.Sprintf("%d statements seen use %s, which is %s", len(texts), b.What(), b.How))
		} else {
			a.worse(Careful, fmt.Sprintf("clients that use %s find it %s", b.What(), b.How))
		}
	}

	if a.Reshaped != nil && o.used(c, a.Reshaped, (*uses).readsWhole) {
		a.Notes = append(slices.Clone(a.Notes), "SELECT * from "+a.Reshaped.Name+" fails where it was prepared before "+
			"(\"cached plan must not change result type\"), until it is prepared again")
	}
	o.judgeLostIndexes(a, c)
	o.advise(a, c)
	if a.Waits && o.Snapshot > longWait {
		a.worse(Careful, fmt.Sprintf("it waits for older transactions, by experience %s", units.Seconds(o.Snapshot)))
	}
	if a.Fails != "" {
		a.worse(Fails, a.Fails)
	}
}

// advise removes a safer alternative that would not work, and adds caveats.
func (o *Outlook) advise(a *Assessment, c *Catalog) {
	if a.Fails != "" && !a.Remedy { // the alternative would fail too
		a.Safer = nil
	}
	var notes []string
	if a.Last != nil && len(a.Safer) > 0 {
		if o.used(c, a.Last, (*uses).fillsWhole) {
			a.Safer = nil
			notes = append(notes, "a new column in the place of the old one would be the last of "+a.Last.Name+
				", and statements seen INSERT without a list of columns: give them one, then ask again for the safer way")
		} else {
			notes = append(notes, "the safer way makes the column the last of "+a.Last.Name+
				": SELECT *, and INSERT and COPY without a list of columns, then go by another order")
		}
	}
	if len(a.Safer) > 1 {
		notes = append(notes, "each step of the safer way needs a separate transaction")
	}
	a.Notes = slices.Concat(a.Notes, notes)
}

// costs sums a step's costs over its relations for each size quantile, without the uncertainty of the rates.
func (o *Outlook) costs(s Step, day int) (sum [3]cost) {
	for _, e := range s.Effects {
		if e.Relation.Table != nil {
			continue
		}
		t := o.Tables[e.Relation.Name]
		rows, factor := t.at(day)
		for k := range sum {
			sum[k] = sum[k].add(o.Rates.costOf(e, t, quantile(rows, k), quantile(factor, k)))
		}
	}
	return sum
}

// wait is the longest expected wait for the step's locks.
func (o *Outlook) wait(s Step) (longest float64) {
	for _, e := range s.clientEffects() {
		longest = max(longest, o.waitFor(e, s.GivesUp).Mean)
	}
	return longest
}

// waitFor returns the expected wait for a lock: the mean age of the transactions that hold the table. A transaction
// observed at a random time has, on average, as long left to run as it has already run (Cox, Renewal Theory, 1962).
// givesUp, the lock timeout, caps the wait.
func (o *Outlook) waitFor(e Effect, givesUp float64) Wait {
	t := o.Tables[e.Relation.Name]
	switch {
	case e.BlocksReads():
		return t.Readers.upTo(givesUp)
	case e.BlocksWriters():
		return t.Writers.upTo(givesUp)
	}
	return Wait{}
}

// finding computes a step's effect on one relation, including how long its lock is held.
func (o *Outlook) finding(c *Catalog, e Effect, givesUp float64, day, point int, h held) Finding {
	t, ok := o.Tables[e.Relation.Name]
	wait, held := o.waitFor(e, givesUp), h.seconds[point]
	f := Finding{Effect: e, Known: ok && !t.Unsized || !e.Relation.stored(), Kept: held > 2*h.own[point].seconds,
		Hold: forecast.Quantiles{P10: h.seconds[low] / o.Rates.Factor, P50: h.seconds[median],
			P90: h.seconds[high] * o.Rates.Factor},
		Wait: wait.Mean, Longest: wait.Longest, Verdict: Safe, Conflicting: math.NaN()}
	var factor forecast.Quantiles
	f.Rows, factor = t.at(day)
	size := t.Heap + t.Index + t.Toast
	f.Bytes = forecast.Quantiles{P10: size * factor.P10, P50: size * factor.P50, P90: size * factor.P90}
	if !e.BlocksWriters() {
		return f
	}

	if e.Batched {
		f.Verdict, f.Because = Careful, fmt.Sprintf("rows of %s are changed in several transactions, for about %s in all; "+
			"changes of the same rows wait for one of them, whose duration is not known", f.Relation.Name, units.Seconds(held))
		f.Hold = forecast.Quantiles{P10: math.NaN(), P50: math.NaN(), P90: math.NaN()}
		return f
	}

	stall := held + f.Wait
	if hours := o.conflicting(c, e); hours != nil {
		grown := o.grown(day, point)
		f.Conflicting = grown * forecast.Mean(hours)
		f.Queued = f.Conflicting * stall
		best := quietest(hours, wait, held)
		f.BestHour, f.AtBest = o.Now.Truncate(time.Hour).Add(time.Duration(best+1)*time.Hour), grown*hours[best]
		f.QueuedBest = f.AtBest * (held + wait.at(best))
	}

	f.Verdict, f.Because = o.verdict(f, stall, wait.cut)
	if f.Verdict == Safe && f.Longest.Seconds > dangerousStall && (givesUp == 0 || givesUp > dangerousStall) {
		f.Verdict, f.Because = Careful, fmt.Sprintf("a transaction has held %s %s; if the change meets another like it, "+
			"%s wait behind it: set a short lock_timeout", f.Relation.Name, f.Longest, f.Blocks())
	}
	if h.untimed != "" {
		f.Hold = forecast.Quantiles{P10: math.NaN(), P50: math.NaN(), P90: math.NaN()}
		if f.Verdict != Dangerous {
			f.Verdict, f.Because = Careful, fmt.Sprintf("%s on %s wait while an index with %s is built, for an unknown time",
				f.Blocks(), f.Relation.Name, h.untimed)
		}
	}
	return f
}

func (o *Outlook) verdict(f Finding, stall float64, givesUp bool) (Verdict, string) {
	kept := ""
	if f.Kept {
		kept = ", kept to COMMIT"
	}
	blocked := fmt.Sprintf("%s on %s wait %s (%s under %s%s)", f.Blocks(), f.Relation.Name, units.Seconds(stall),
		f.Work(), f.Lock, kept)
	if f.Queued >= 1 {
		blocked += fmt.Sprintf("; %.0f statements queue up", f.Queued)
	}

	unused := known(f.Conflicting) && f.Conflicting == 0
	switch {
	case !f.Known && f.Work() != MetadataOnly && f.Work() != NewFiles:
		return Careful, "the size of " + f.Relation.Name + " is not known"
	case stall <= maxSafeStall && !givesUp:
		return Safe, ""
	case known(o.FreeConnections) && f.Queued > o.FreeConnections:
		return Dangerous, blocked + fmt.Sprintf(", and %.0f connections are free", o.FreeConnections)
	case stall > dangerousStall && !unused:
		return Dangerous, blocked
	case givesUp:
		return Careful, fmt.Sprintf("by experience, transactions hold %s for longer than lock_timeout, %s: it gives up then, "+
			"and has to be tried again", f.Relation.Name, units.Seconds(f.Wait))
	case f.Wait > stall/2:
		return Careful, fmt.Sprintf("it waits for transactions that hold %s, by experience %s, and all others wait behind "+
			"it: set lock_timeout and try again", f.Relation.Name, units.Seconds(f.Wait))
	}
	return Careful, blocked
}
