package orchestrator

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"foreshadow/agent/orchestrator/backtest"
	"foreshadow/forecast"
	"foreshadow/sql/history"
	"foreshadow/sql/parameter"
	"foreshadow/sql/sqlerr"
)

// Sources of the database state at a backtest's cut, the past time from which the backtest predicts.
const (
	fromHistory       = "history"
	fromCreationTimes = "creation_times"
)

const backtestRetention = 400 * 24 * time.Hour

// Backtest is the part of a plan that makes the instance a prediction of today from an earlier time, the cut. The
// plan's horizon is then the time of the proposal. The planned growth is an estimate: the build repeats the forecast
// with the exact row counts at the cut.
type Backtest struct {
	Cut        time.Time `json:"cut"`
	Basis      string    `json:"basis"`
	TodayLSN   string    `json:"today_lsn"`
	TodayBytes int64     `json:"today_bytes"`
}

// BacktestResult is the outcome of a backtest. It outlives the instance.
type BacktestResult struct {
	Name    string          `json:"name"`
	Source  string          `json:"source"`
	Cut     time.Time       `json:"cut"`
	Today   time.Time       `json:"today"`
	Verdict string          `json:"verdict"`
	Lines   []backtest.Line `json:"lines"`
}

// WorstStatement returns the text of the statement that was predicted worst, or "" if none was compared.
func (r *BacktestResult) WorstStatement() string { return backtest.Worst(r.Lines).Statement }

func readBacktest(w *requestParams, v string) error {
	var on bool
	switch {
	case strings.EqualFold(v, fromCreationTimes):
		w.backtest = fromCreationTimes
	case parameter.Bool(v, "backtest", &on) != nil:
		return parameter.Invalid("backtest", v, "Valid values are on, off and creation_times.")
	case on:
		w.backtest = fromHistory
	}
	return nil
}

func planBacktest(ctx context.Context, source Source, r Request, basis string, c *InstanceConfig) error {
	switch {
	case r.Horizon == 0 || r.AsOf != history.AsOf{}:
		return sqlerr.New(sqlerr.InvalidParameterValue, "parameter \"backtest\" needs a horizon").
			WithHint("Use AT HORIZON with an interval, such as '90 days', to predict today from that long ago.")
	case c.DataSeed.Fidelity != fidelityFull || c.Volume != "":
		return sqlerr.New(sqlerr.FeatureNotSupported, "a backtest needs fidelity = full and the forecast's own volume").
			WithHint("Omit the parameters fidelity and volume.")
	}

	if _, err := horizonEnd(r.Horizon, c.PlannedAt); err != nil {
		return err
	}
	r.Horizon, c.Backtest = 0, &Backtest{Cut: c.PlannedAt.Add(-r.Horizon.Truncate(time.Second)), Basis: fromCreationTimes}
	if err := planSeed(ctx, source, r, c); err != nil { // as a copy of today
		return err
	}

	b := c.Backtest
	c.Horizon, b.TodayLSN = c.PlannedAt, c.DataSeed.LSN
	for _, g := range c.DataSeed.Growth {
		b.TodayBytes += g.Bytes
	}

	if basis == fromHistory {
		switch lsn, err := source.Store.LSNAt(ctx, b.Cut); {
		case err == nil:
			b.Basis, c.DataSeed.LSN = fromHistory, lsn.String()
		case sqlerr.Code(err) != sqlerr.SnapshotTooOld:
			return err
		}
	}
	return forecastFromCut(ctx, source, c, nil)
}

// forecastFromCut sets the growth that a forecast made at the cut would have predicted.
func forecastFromCut(ctx context.Context, source Source, c *InstanceConfig, rows map[string]int64) error {
	volumes, err := source.Predictor.VolumesFrom(ctx, c.Backtest.Cut, c.Horizon, c.Backtest.Basis == fromHistory, rows)
	c.DataSeed.Growth = growth(forecast.PredictedState{ProjectedDataVolume: volumes}, c.DataSeed.Quantile, true)
	return err
}

// backtests holds the latest backtest result of each instance name.
type backtests struct {
	files records

	mu      sync.Mutex
	results map[string]*BacktestResult
}

func (s *backtests) loadBacktests(now time.Time) error {
	all, err := s.files.load()
	for name, r := range all {
		if r.Backtest != nil && now.Sub(r.Backtest.Today) < backtestRetention {
			s.results[name] = r.Backtest
		} else {
			err = errors.Join(err, s.files.remove(name))
		}
	}
	return err
}

func (s *backtests) storeBacktest(r *BacktestResult) error {
	return s.files.save(func() record {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.results[r.Name] = r
		return record{Config: InstanceConfig{Name: r.Name}, Backtest: r}
	})
}

// Backtests returns the latest result for each instance name, newest first.
func (s *backtests) Backtests() []*BacktestResult {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.SortedFunc(maps.Values(s.results), func(a, b *BacktestResult) int {
		return cmp.Or(b.Today.Compare(a.Today), strings.Compare(a.Name, b.Name))
	})
}

// quoteBacktest returns the verdict of the source's backtest with the most similar horizon. The newest one wins a tie.
func (s *backtests) quoteBacktest(source string, horizon time.Duration) string {
	all := slices.DeleteFunc(s.Backtests(), func(r *BacktestResult) bool { return r.Source != source })
	if len(all) == 0 {
		return "No backtest has measured the accuracy of predictions for this database yet; WITH (backtest = on) runs one."
	}
	distance := func(r *BacktestResult) float64 { // in steps of about 20 %, because months differ in length
		return math.Round(5 * math.Abs(math.Log(float64(r.Today.Sub(r.Cut))/float64(horizon))))
	}
	return slices.MinFunc(all, func(a, b *BacktestResult) int { return cmp.Compare(distance(a), distance(b)) }).Verdict
}
