package plan

import (
	"context"
	"strings"
	"time"

	"foreshadow/forecast"
	"foreshadow/sql/history"
	"foreshadow/sql/parameter"
	"foreshadow/sql/sqlerr"
)

// Sources of the database state at a backtest's cut, the past time from which the backtest predicts.
const (
	FromHistory       = "history"
	FromCreationTimes = "creation_times"
)

// Backtest is the part of a plan that makes the instance a prediction of today from an earlier time, the cut. The
// plan's horizon is then the time of the proposal. The planned growth is an estimate: the build repeats the forecast
// with the exact row counts at the cut.
type Backtest struct {
	Cut        time.Time `json:"cut"`
	Basis      string    `json:"basis"`
	TodayLSN   string    `json:"today_lsn"`
	TodayBytes int64     `json:"today_bytes"`
}

func readBacktest(w *requestParams, v string) error {
	var on bool
	switch {
	case strings.EqualFold(v, FromCreationTimes):
		w.backtest = FromCreationTimes
	case parameter.Bool(v, "backtest", &on) != nil:
		return parameter.Invalid("backtest", v, "Valid values are on, off and creation_times.")
	case on:
		w.backtest = FromHistory
	}
	return nil
}

func planBacktest(ctx context.Context, source Source, r Request, basis string, c *InstanceConfig) error {
	switch {
	case r.Horizon == 0 || r.AsOf != history.AsOf{}:
		return sqlerr.New(sqlerr.InvalidParameterValue, "parameter \"backtest\" needs a horizon").
			WithHint("Use AT HORIZON with an interval, such as '90 days', to predict today from that long ago.")
	case c.DataSeed.Fidelity != FidelityFull || c.Volume != "":
		return sqlerr.New(sqlerr.FeatureNotSupported, "a backtest needs fidelity = full and the forecast's own volume").
			WithHint("Omit the parameters fidelity and volume.")
	}

	if _, err := horizonEnd(r.Horizon, c.PlannedAt); err != nil {
		return err
	}
	c.Backtest = &Backtest{Cut: c.PlannedAt.Add(-r.Horizon.Truncate(time.Second)), Basis: FromCreationTimes}
	r.Horizon = 0
	if err := planSeed(ctx, source, r, c); err != nil { // as a copy of today
		return err
	}

	b := c.Backtest
	c.Horizon = c.PlannedAt
	b.TodayLSN = c.DataSeed.LSN
	for _, g := range c.DataSeed.Growth {
		b.TodayBytes += g.Bytes
	}

	if basis == FromHistory {
		switch lsn, err := source.Store.LSNAt(ctx, b.Cut); {
		case err == nil:
			b.Basis = FromHistory
			c.DataSeed.LSN = lsn.String()
		case sqlerr.Code(err) != sqlerr.SnapshotTooOld:
			return err
		}
	}
	return ForecastFromCut(ctx, source, c, nil)
}

// ForecastFromCut sets the growth that a forecast made at the cut would have predicted.
func ForecastFromCut(ctx context.Context, source Source, c *InstanceConfig, rows map[string]int64) error {
	volumes, err := source.Predictor.VolumesFrom(ctx, c.Backtest.Cut, c.Horizon, c.Backtest.Basis == FromHistory, rows)
	c.DataSeed.Growth = Growth(forecast.PredictedState{ProjectedDataVolume: volumes}, c.DataSeed.Quantile, true)
	return err
}
