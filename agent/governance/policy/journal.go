package policy

import (
	"cmp"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"foreshadow/agent/governance/policy/condition"
	"foreshadow/cluster/durable"
	"foreshadow/cluster/state"
)

// Retention of runs: the maximum age, and the maximum number per policy.
const (
	maxRunAge = 400 * day
	maxRuns   = 10_000
)

const (
	progressFile = "progress.json"
	clusterFile  = "cluster" // the cluster ID that the runs belong to
)

// record is the persistent part of progress.
type record struct {
	First uint64               `json:"first"`   // the request that created the policy
	Of    uint64               `json:"request"` // the request that last created or altered it
	When  *condition.Condition `json:"when,omitempty"`

	Seen    time.Time           `json:"seen"` // the last scheduled time that was handled
	Holding condition.Debouncer `json:"holding"`
	Counted time.Time           `json:"counted,omitzero"` // when Holding was last updated
	Fires   time.Time           `json:"fires,omitzero"`   // when the condition fired, while its run is pending
	Rested  bool                `json:"rested,omitempty"` // the policy was paused at the last check

	// The remaining fields record which notices were sent, to avoid duplicates.
	Warned   bool   `json:"warned,omitempty"`
	Alarmed  bool   `json:"alarmed,omitempty"`  // the condition cannot be evaluated
	Failing  bool   `json:"failing,omitempty"`  // runs are failing
	Foretold bool   `json:"foretold,omitempty"` // the policy ends soon
	Ended    bool   `json:"ended,omitempty"`
	Verdict  string `json:"verdict,omitempty"` // of the last rehearsal
}

// progress is the runtime state of a policy.
type progress struct {
	record

	plan    *plan
	checked time.Time // last evaluation since startup or resumption
	finding condition.Finding
	evalErr error
	since   time.Time // when evaluation began to fail

	writeErr error // why the next run could not be stored
}

// journal holds the runs and the progress of policies, and stores them in a directory. Runner.mu guards it.
type journal struct {
	dir      string
	log      *slog.Logger
	runs     []Run                // oldest first
	progress map[string]*progress // by policy name
}

// progressOf returns a policy's state. After ALTER, a schedule starts from the time of the change, a changed condition
// starts over, and an unchanged condition keeps its state.
func (j *journal) progressOf(q state.Request) *progress {
	p := j.progress[q.Target.Name]
	if p != nil && p.Of == q.ID && p.plan != nil {
		return p
	}
	plan := readPlan(q.Plan)
	when := plan.def.When
	if p == nil || p.Of != q.ID {
		if p == nil || q.Kind == state.CreatePolicy {
			p = &progress{record: record{First: q.ID}}
		} else if when == nil || p.When == nil || *p.When != *when {
			p = &progress{record: record{First: p.First}}
		}
		p.Of, p.When, p.Seen, p.Foretold, p.Ended = q.ID, when, q.ChangedAt.Time(), false, false
		j.progress[q.Target.Name] = p
	}
	p.plan = &plan
	return p
}

// load reads the runs and the progress of policies, and removes old runs. Unreadable files are skipped so that the
// agent can start; either the runs or the progress alone prevents a scheduled run from repeating.
func (j *journal) load() error {
	var err error
	j.runs, err = durable.Records[Run]{Dir: j.dir, Numbered: true, Unreadable: func(err error) {
		j.log.Error("skipping an unreadable policy run", "error", err)
	}}.Load()
	if err != nil {
		return err
	}
	slices.SortFunc(j.runs, func(a, b Run) int { return cmp.Compare(a.ID, b.ID) })
	j.forget(time.Now())
	if err := durable.ReadJSON(filepath.Join(j.dir, progressFile), &j.progress); err != nil {
		j.progress = map[string]*progress{}
		if !errors.Is(err, fs.ErrNotExist) {
			j.log.Error("could not read the progress of policies; conditions start over", "error", err)
		}
	}
	for _, run := range j.runs { // a run is written before the matching progress
		if p := j.progress[run.Policy]; p != nil && p.Of == run.Made {
			p.began(run)
		}
	}
	return nil
}

// adoptCluster archives the runs if the cluster ID has changed, because reinitialized governance reuses request IDs. Runs
// from versions that stored no cluster ID are assumed to belong to the current cluster.
func (j *journal) adoptCluster(cluster string) {
	file := filepath.Join(j.dir, clusterFile)
	before, err := os.ReadFile(file)
	if string(before) == cluster || err != nil && !errors.Is(err, fs.ErrNotExist) {
		return
	}
	err = nil // the file is absent at the first start
	if len(before) > 0 {
		away := filepath.Join(j.dir, "cluster-"+filepath.Base(string(before)))
		err = os.MkdirAll(away, 0o700)
		for _, run := range j.runs {
			err = errors.Join(err, os.Rename(j.path(run.ID), filepath.Join(away, filepath.Base(j.path(run.ID)))))
		}
		j.runs, j.progress = nil, map[string]*progress{}
		j.save()
		j.log.Info("governance was reinitialized; archived earlier policy runs", "directory", away)
	}
	if err = errors.Join(err, durable.WriteFile(file, []byte(cluster), 0o600)); err != nil {
		j.log.Error("earlier runs of policies may count again after the next start", "error", err)
	}
}

func (j *journal) path(id int64) string {
	return filepath.Join(j.dir, strconv.FormatInt(id, 10)+".json")
}

// forget removes ended runs that are too old or exceed the limit. The limit is per policy, because a policy's runs
// determine its remaining runs and its cooldown.
func (j *journal) forget(now time.Time) {
	many := map[string]int{}
	for _, run := range j.runs {
		many[run.Policy]++
	}
	j.runs = slices.DeleteFunc(j.runs, func(run Run) bool {
		gone := !run.EndedAt.IsZero() && (many[run.Policy] > maxRuns || now.Sub(run.EndedAt) > maxRunAge)
		if gone {
			many[run.Policy]--
			_ = os.Remove(j.path(run.ID)) // otherwise removed at the next start
		}
		return gone
	})
}

// save writes the progress of all policies. A failure is only logged, since the worst result is a duplicate notice.
func (j *journal) save() {
	if err := durable.WriteJSON(filepath.Join(j.dir, progressFile), j.progress); err != nil {
		j.log.Warn("the progress of policies could not be written", "error", err)
	}
}

// began updates the progress for a run that has started.
func (p *progress) began(run Run) {
	switch {
	case run.Cause != ByCondition:
		if run.Due.After(p.Seen) {
			p.Seen = run.Due
		}
	case !run.At.Before(p.Counted):
		p.Fires, p.Holding.Fired = time.Time{}, true
		if run.Outcome == Failed {
			p.Holding = condition.Debouncer{}
		}
	}
}
