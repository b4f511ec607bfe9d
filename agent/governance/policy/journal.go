package policy

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"foreshadow/agent/governance/evidence"
	"foreshadow/agent/governance/policy/condition"
	"foreshadow/cluster/state"
)

// Runs are kept so long, and so many of a policy at most.
const (
	kept     = 400 * day
	mostKept = 10_000
)

const (
	progressFile = "progress.json"
	clusterFile  = "cluster" // names the history of decisions that the runs followed
)

// record is the part of progress that outlives the process.
type record struct {
	First uint64               `json:"first"`   // the request that made the policy
	Of    uint64               `json:"request"` // the one that altered it last, or the same
	When  *condition.Condition `json:"when,omitempty"`

	Seen    time.Time         `json:"seen"` // the last time of the schedule that was dealt with
	Holding condition.Holding `json:"holding"`
	Counted time.Time         `json:"counted,omitzero"` // when Holding last took a finding
	Fires   time.Time         `json:"fires,omitzero"`   // since when the condition asks for a run that has not begun
	Rested  bool              `json:"rested,omitempty"` // it was paused when the agent looked last

	// What people were told, so that they are told once.
	Warned   bool   `json:"warned,omitempty"`
	Alarmed  bool   `json:"alarmed,omitempty"`  // that the condition cannot be judged
	Failing  bool   `json:"failing,omitempty"`  // that its runs fail
	Foretold bool   `json:"foretold,omitempty"` // that it is about to end
	Ended    bool   `json:"ended,omitempty"`
	Verdict  string `json:"verdict,omitempty"` // of the last rehearsal
}

// progress is what is known of a policy besides its text.
type progress struct {
	record

	plan    *plan     // of the policy's request
	checked time.Time // the last look since the start of the agent and since a pause, and what it found
	finding condition.Finding
	trouble error
	since   time.Time // of the trouble

	unwritten error // why its run cannot begin
}

// progressOf finds what is known of a policy. After ALTER a schedule counts from then on, and another condition begins
// with nothing; one that stayed the same goes on.
func (r *Runner) progressOf(q state.Request) *progress {
	p := r.progress[q.Target.Name]
	if p != nil && p.Of == q.ID && p.plan != nil {
		return p
	}
	plan := readPlan(q.Plan)
	if when := plan.def.When; p == nil || p.Of != q.ID {
		if p == nil || q.Kind == state.CreatePolicy {
			p = &progress{record: record{First: q.ID}}
		} else if when == nil || p.When == nil || *p.When != *when {
			p = &progress{record: record{First: p.First}}
		}
		p.Of, p.When, p.Seen, p.Foretold, p.Ended = q.ID, when, q.ChangedAt.Time(), false, false
		r.progress[q.Target.Name] = p
	}
	p.plan = &plan
	return p
}

// load reads the runs and the progress of policies, and removes old runs. What cannot be read is left out, since the
// agent must start: each half keeps a schedule from running twice.
func (r *Runner) load() error {
	if err := os.MkdirAll(r.o.Dir, 0o700); err != nil {
		return err
	}
	files, err := os.ReadDir(r.o.Dir)
	if err != nil {
		return err
	}
	for _, f := range files {
		path := filepath.Join(r.o.Dir, f.Name())
		number, isRun := strings.CutSuffix(f.Name(), ".json")
		if _, err := strconv.ParseInt(number, 10, 64); err != nil || !isRun {
			if strings.HasPrefix(f.Name(), ".new-") { // an incomplete write
				_ = os.Remove(path)
			}
			continue
		}
		var run Run
		if err := read(path, &run); err != nil {
			r.o.Log.Error("a run of a policy is left out", "error", err)
			continue
		}
		r.runs = append(r.runs, run)
	}
	slices.SortFunc(r.runs, func(a, b Run) int { return cmp.Compare(a.ID, b.ID) })
	r.forget(time.Now())
	if err := read(filepath.Join(r.o.Dir, progressFile), &r.progress); err != nil {
		r.progress = map[string]*progress{}
		if !errors.Is(err, fs.ErrNotExist) {
			r.o.Log.Error("the progress of policies is lost, and conditions have to hold anew", "error", err)
		}
	}
	for _, run := range r.runs { // a run is written before the progress that it means
		if p := r.progress[run.Policy]; p != nil && p.Of == run.Made {
			p.began(run)
		}
	}
	return nil
}

// follows puts away what followed another history of decisions: governance was begun anew, and its requests have the
// numbers of earlier ones. What an earlier version has left is taken to belong to this one.
func (r *Runner) follows(cluster string) {
	file := filepath.Join(r.o.Dir, clusterFile)
	before, err := os.ReadFile(file)
	if string(before) == cluster || err != nil && !errors.Is(err, fs.ErrNotExist) {
		return
	}
	err = nil // none is written yet at the first start
	if len(before) > 0 {
		away := filepath.Join(r.o.Dir, "cluster-"+filepath.Base(string(before)))
		err = os.MkdirAll(away, 0o700)
		for _, run := range r.runs {
			err = errors.Join(err, os.Rename(r.path(run.ID), filepath.Join(away, filepath.Base(r.path(run.ID)))))
		}
		r.runs, r.progress = nil, map[string]*progress{}
		r.save()
		r.o.Log.Info("governance was begun anew; earlier runs of policies are put away", "folder", away)
	}
	if err = errors.Join(err, evidence.Write(file, []byte(cluster))); err != nil {
		r.o.Log.Error("earlier runs of policies may count again after the next start", "error", err)
	}
}

func read(path string, to any) error {
	raw, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(raw, to)
	}
	if err != nil {
		return fmt.Errorf("read %q: %w", path, err)
	}
	return nil
}

func write(path string, content any) error {
	raw, err := json.Marshal(content)
	if err == nil {
		err = evidence.Write(path, raw)
	}
	return err
}

func (r *Runner) path(id int64) string {
	return filepath.Join(r.o.Dir, strconv.FormatInt(id, 10)+".json")
}

// forget removes runs that are too old, or too many of one policy: those of another one tell what it has left, and how
// long it rests. One that has not ended stays.
func (r *Runner) forget(now time.Time) {
	many := map[string]int{}
	for _, run := range r.runs {
		many[run.Policy]++
	}
	r.runs = slices.DeleteFunc(r.runs, func(run Run) bool {
		gone := !run.EndedAt.IsZero() && (many[run.Policy] > mostKept || now.Sub(run.EndedAt) > kept)
		if gone {
			many[run.Policy]--
			_ = os.Remove(r.path(run.ID)) // or the next start removes it
		}
		return gone
	})
}

// save writes the progress of all policies. Without it the worst is that people are told twice, so nothing waits for it.
func (r *Runner) save() {
	if err := write(filepath.Join(r.o.Dir, progressFile), r.progress); err != nil {
		r.o.Log.Warn("the progress of policies could not be written", "error", err)
	}
}

// began takes over what a run says that was written after the progress.
func (p *progress) began(run Run) {
	switch {
	case run.Cause != ByCondition:
		if run.Due.After(p.Seen) {
			p.Seen = run.Due
		}
	case !run.At.Before(p.Counted):
		p.Fires, p.Holding.Fired = time.Time{}, true
		if run.Outcome == Failed {
			p.Holding = condition.Holding{}
		}
	}
}
