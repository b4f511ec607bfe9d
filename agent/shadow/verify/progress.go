package verify

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"foreshadow/cluster/durable"
	"foreshadow/cluster/pace"
	"foreshadow/sql/history"
)

const progressFormat = 1

// progress is the content of Options.File.
type progress struct {
	Format  int
	Budget  usage
	Last    run // the last comparison of all tables
	Current run // the unfinished scheduled comparison; zero if there is none
	Tables  map[uint32]tableProgress
}

// run is a comparison of all tables.
type run struct {
	Began, Ended time.Time
	LSN          history.LSN // of its first snapshot
}

// tableProgress holds a table's last result, and its position in the unfinished scheduled comparison.
type tableProgress struct {
	Relation  string
	State     string    // empty before the first result
	Reason    string    // why it is excluded or not verified
	At        time.Time // when its last comparison ended
	Differing int64     // kept until the table is found equal

	Cursor         cursor
	Rows, Estimate int64 // compared up to Cursor, and expected in total
}

// loadProgress reads the progress of an earlier process. Without it, the comparisons start from the beginning.
func (v *Verifier) loadProgress() {
	v.progress = progress{Format: progressFormat, Tables: map[uint32]tableProgress{}}
	if v.o.File == "" {
		return
	}

	var stored progress
	err := durable.ReadJSON(v.o.File, &stored)
	if err == nil && (stored.Format != progressFormat || stored.Tables == nil) {
		err = fmt.Errorf("%s does not have format %d", v.o.File, progressFormat)
	}
	if err == nil {
		v.progress = stored
		v.o.Budget.restore(v.o.Now(), stored.Budget)
	} else if !errors.Is(err, fs.ErrNotExist) {
		v.o.Log.Warn("could not read the progress of verification; starting again", "error", err)
	}
}

// updateProgress changes the progress and stores it. A failure is only logged, because it merely repeats work.
func (v *Verifier) updateProgress(change func(*progress)) {
	v.mu.Lock()
	defer v.mu.Unlock()
	change(&v.progress)
	if v.o.File == "" {
		return
	}
	if err := durable.WriteJSON(v.o.File, v.progress); err != nil {
		v.o.Log.Warn("could not store the progress of verification", "error", err)
	}
}

// listTables makes the tables of the progress those of a comparison of all tables.
func (p *progress) listTables(jobs []*job) {
	tables := map[uint32]tableProgress{}
	for _, j := range jobs {
		t := p.Tables[j.out.OID]
		t.Relation = j.out.Relation
		tables[j.out.OID] = t
	}
	p.Tables = tables
}

// resume returns the jobs that the current scheduled comparison still needs, at their stored positions. A table that
// differs is compared again, because the restart may have been its repair.
func (p *progress) resume(jobs []*job) []*job {
	var remaining []*job
	for _, j := range jobs {
		t := p.Tables[j.out.OID]
		if t.Differing == 0 && p.isCovered(t) {
			continue
		}
		if t.Cursor.After != "" && !j.done {
			j.alone = true
			j.cursor = t.Cursor
			j.out.Rows = t.Rows
		}
		remaining = append(remaining, j)
	}
	return remaining
}

// isCovered reports whether the current scheduled comparison, if there is one, has a result for a table.
func (p *progress) isCovered(t tableProgress) bool {
	return !t.At.IsZero() && !t.At.Before(p.Current.Began)
}

// record stores what a job has found so far. Differences count at once, because a large table can take days.
func (p *progress) record(j *job, scheduled bool, now time.Time) {
	t := p.Tables[j.out.OID]
	t.Relation = j.out.Relation
	wasOvertaken := scheduled && j.piece.After != "" && t.Cursor.After == "" && t.Differing > 0 && j.diff.count == 0
	if wasOvertaken { // another comparison has found a difference, possibly in the rows that this job has passed
		j.cursor = cursor{}
		j.done = false
		j.out.State = ""
		return
	}

	if j.done {
		t = tableProgress{Relation: t.Relation, State: j.out.State, At: now, Differing: t.Differing}
	} else if scheduled {
		t.Cursor = j.cursor
		t.Rows = j.out.Rows
		t.Estimate = j.table.Rows
	}

	switch {
	case j.diff.count > 0:
		t.State = Different
		t.Reason = ""
		t.Differing = j.diff.count
		t.Cursor = cursor{} // the differences cannot be restored
	case j.out.State == Equal:
		t.Differing = 0
	case j.out.State == Excluded: // it could never be found equal
		t.Differing = 0
		t.Reason = j.out.Detail
	case j.done:
		t.Reason = j.out.Detail
	}
	p.Tables[j.out.OID] = t
}

// Coverage describes how far a table has been verified.
type Coverage struct {
	OID           uint32
	Relation      string
	State, Reason string
	At            time.Time // zero if no comparison of it has ended
	Differing     int64
	Done          float64 // share of its rows that the latest scheduled comparison has dealt with
}

// Coverage returns the tables of the latest comparison, by name.
func (v *Verifier) Coverage() []Coverage {
	v.mu.Lock()
	defer v.mu.Unlock()
	var all []Coverage
	for oid, t := range v.progress.Tables {
		c := Coverage{OID: oid, Relation: t.Relation, State: cmp.Or(t.State, Pending), Reason: t.Reason, At: t.At,
			Differing: t.Differing, Done: 1}
		if !v.progress.isCovered(t) {
			c.Done = min(float64(t.Rows)/float64(max(t.Estimate, 1)), 0.99)
		}
		all = append(all, c)
	}
	slices.SortFunc(all, func(a, b Coverage) int { return cmp.Compare(a.Relation, b.Relation) })
	return all
}

// Status summarizes the comparisons.
type Status struct {
	At        time.Time     // end of the last comparison of all tables; zero if there was none
	LSN       history.LSN   // LSN of its first snapshot; all earlier commits were compared
	Took      time.Duration // its duration, with all pauses
	Differing int64         // differing rows in the last comparison of each table
	Message   string        // the tables that differ; empty if none does
	Delays    []pace.Delay  // set while the scheduled comparison waits for a retry or for the budget
}

// Status returns the current status, which contains no table data.
func (v *Verifier) Status() Status {
	v.mu.Lock()
	defer v.mu.Unlock()
	last := v.progress.Last
	s := Status{At: last.Ended, LSN: last.LSN, Took: last.Ended.Sub(last.Began), Delays: v.delays}

	var messages []string
	for _, t := range v.progress.Tables {
		if t.Differing > 0 {
			s.Differing += t.Differing
			messages = append(messages, fmt.Sprintf("%s differs from the primary in %d rows", t.Relation, t.Differing))
		}
	}
	slices.Sort(messages)
	s.Message = strings.Join(messages, "; ")
	return s
}
