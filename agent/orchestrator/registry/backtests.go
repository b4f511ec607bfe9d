package registry

import (
	"cmp"
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"foreshadow/agent/orchestrator/backtest"
	"foreshadow/agent/orchestrator/plan"
)

const backtestRetention = 400 * 24 * time.Hour

// Backtests holds the latest backtest result of each instance name.
type Backtests struct {
	files records

	mu      sync.Mutex
	results map[string]*backtest.Result
}

// OpenBacktests reads the results in a directory, and deletes the expired ones.
func OpenBacktests(dir string, now time.Time) (*Backtests, error) {
	s := &Backtests{files: recordsIn(dir), results: map[string]*backtest.Result{}}
	all, err := s.files.load()
	for name, r := range all {
		if r.Backtest != nil && now.Sub(r.Backtest.Today) < backtestRetention {
			s.results[name] = r.Backtest
		} else {
			err = errors.Join(err, s.files.remove(name))
		}
	}
	return s, err
}

// Store replaces the result of an instance name.
func (s *Backtests) Store(r *backtest.Result) error {
	s.files.mu.Lock()
	defer s.files.mu.Unlock()

	s.mu.Lock()
	s.results[r.Name] = r
	s.mu.Unlock()
	return s.files.write(Record{Config: plan.InstanceConfig{Name: r.Name}, Backtest: r})
}

// List returns the latest result for each instance name, newest first.
func (s *Backtests) List() []*backtest.Result {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.SortedFunc(maps.Values(s.results), func(a, b *backtest.Result) int {
		return cmp.Or(b.Today.Compare(a.Today), strings.Compare(a.Name, b.Name))
	})
}

// Verdict returns the verdict of the source's backtest with the most similar horizon. The newest one wins a tie.
func (s *Backtests) Verdict(source string, horizon time.Duration) string {
	all := slices.DeleteFunc(s.List(), func(r *backtest.Result) bool { return r.Source != source })
	if len(all) == 0 {
		return "No backtest has measured the accuracy of predictions for this database yet; WITH (backtest = on) runs one."
	}
	distance := func(r *backtest.Result) float64 { // in steps of about 20 %, because months differ in length
		return math.Round(5 * math.Abs(math.Log(float64(r.Today.Sub(r.Cut))/float64(horizon))))
	}
	return slices.MinFunc(all, func(a, b *backtest.Result) int { return cmp.Compare(distance(a), distance(b)) }).Verdict
}
