package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"runtime"
	"slices"
	"text/tabwriter"

	"golang.org/x/sync/errgroup"

	"foreshadow/forecast"
	"foreshadow/forecast/csvfile"
	"foreshadow/forecast/load"
	"foreshadow/forecast/volume"
)

const modelVolume = "volume"

// ForecastOptions configures forecast and backtest on a CSV file.
type ForecastOptions struct {
	Model   string           // volume or load; empty is load, with a hint for running totals
	Hints   io.Writer        // may be nil
	Horizon int              // steps ahead, at least 1
	Level   float64          // interval level in percent; 0 means 95
	Events  []forecast.Event // past and future events; requires series with timestamps
	Format  csvfile.Format   // resolves ambiguous file formats
	Season  []int            // season lengths in steps; nil detects them; the wide format is hourly
}

// Forecast reads series from in, forecasts each and writes id,h,mean,lo,hi to out. Nothing is written when a series
// cannot be forecast.
func Forecast(ctx context.Context, opt ForecastOptions, in io.Reader, out io.Writer) error {
	results, err := forecastAll(ctx, opt, in)
	if err != nil {
		return err
	}
	w := bufio.NewWriter(out)
	if err := csvfile.Write(w, results); err != nil {
		return err
	}
	return w.Flush()
}

// Backtest reads series from in and prints the accuracy of each one's model at earlier origins, followed by the mean
// over all series.
func Backtest(ctx context.Context, opt ForecastOptions, in io.Reader, out io.Writer) error {
	results, err := forecastAll(ctx, opt, in)
	if err != nil {
		return err
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "series\tpoints\tmodel\torigins\tMASE\tskill\tcoverage %g %%\n", results[0].Level)
	var mase, skill, coverage []float64
	for _, r := range results {
		b := r.Backtest
		fmt.Fprintf(w, "%s\t%d\t%s\t%d\t%s\t%s\t%s\n", r.Series.ID, int(r.To.Sub(r.From)/r.Series.Step), r.Model,
			b.Origins, figure(b.MASE), figure(b.Skill), figure(b.Coverage))
		mase, skill, coverage = append(mase, b.MASE), append(skill, b.Skill), append(coverage, b.Coverage)
	}
	fmt.Fprintf(w, "all (%d series)\t\t\t\t%s\t%s\t%s\n", len(results), meanFigure(mase), meanFigure(skill),
		meanFigure(coverage))
	unit, baseline := "the in-sample error of repeating the last season", "the last season"
	if opt.Model == modelVolume {
		unit, baseline = "the mean change over as many steps", "the last value"
	}
	fmt.Fprintf(w, "\nMASE: error over %s.\nskill: share by which the error is below that of repeating %s at the same "+
		"origins; at or below zero the model adds nothing.\ncoverage: share of actual values inside the interval.\n",
		unit, baseline)
	if opt.Model == modelVolume {
		fmt.Fprintf(w, "It is measured %d steps ahead, and is unknown if the history is too short for that.\n", opt.Horizon)
	}
	return w.Flush()
}

// forecastAll forecasts the series of a CSV file in parallel as they are read, and returns the results in file order.
func forecastAll(ctx context.Context, opt ForecastOptions, in io.Reader) ([]*forecast.Result, error) {
	var results []*forecast.Result
	var totals []string
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(runtime.GOMAXPROCS(0))
	err := csvfile.Each(in, opt.Format, func(s forecast.Series) error {
		if len(opt.Events) > 0 && s.Start.IsZero() {
			return errors.New("events need series with times, in the shape id,time,value")
		}
		r := new(forecast.Result)
		results = append(results, r)
		if opt.Model == "" && runningTotal(s.Values) {
			totals = append(totals, s.ID)
		}
		group.Go(func() (err error) {
			if opt.Model == modelVolume {
				fan, err := volume.Forecast(s, opt.Horizon, volume.Options{Level: opt.Level})
				*r = fan.Result
				return err
			}
			*r, err = load.Forecast(s, opt.Horizon, load.Options{Level: opt.Level, Seasons: opt.Season, Events: opt.Events})
			return err
		})
		return ctx.Err()
	})
	if failed := group.Wait(); failed != nil {
		return nil, failed
	}
	if err != nil {
		return nil, fmt.Errorf("read input: %w", err)
	}
	if len(totals) > 0 && opt.Hints != nil {
		fmt.Fprintf(opt.Hints, "hint: series %q looks like a running total (%d of %d series do); try --model volume\n",
			totals[0], len(totals), len(results))
	}
	return results, nil
}

// runningTotal reports whether at least nine in ten changes of a series are increases.
func runningTotal(values []float64) bool {
	values = slices.DeleteFunc(slices.Clone(values), math.IsNaN)
	var up, down int
	for i := 1; i < len(values); i++ {
		if values[i] > values[i-1] {
			up++
		} else if values[i] < values[i-1] {
			down++
		}
	}
	return up >= 5 && up >= 9*down
}

// meanFigure formats the mean of the finite values.
func meanFigure(values []float64) string {
	return figure(forecast.Mean(slices.DeleteFunc(values, func(v float64) bool { return !forecast.Finite(v) })))
}

func figure(v float64) string {
	if !forecast.Finite(v) {
		return "unknown"
	}
	return fmt.Sprintf("%.3f", v)
}
