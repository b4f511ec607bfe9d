package server

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"text/tabwriter"

	"golang.org/x/sync/errgroup"

	"foreshadow/agent/cli/terminal"
	"foreshadow/agent/predict"
	"foreshadow/cluster/durable"
	"foreshadow/forecast"
	"foreshadow/forecast/csvfile"
	"foreshadow/forecast/load"
	"foreshadow/forecast/volume"
)

const modelVolume = "volume"

// SeriesFlags are shared by forecast and backtest.
type SeriesFlags struct {
	csvfile.Format `embed:""`

	Input   string  `help:"CSV file: wide (id,V1,V2,...; one series a line), long (id,time,value) or dated (day,orders,users; one series a column); - is standard input." required:"" placeholder:"FILE"`
	Horizon int     `help:"Steps ahead." required:"" placeholder:"N"`
	Model   string  `help:"volume for amounts that accumulate, with one value a day; load (the default) for rates and levels." enum:",volume,load" default:"" placeholder:"volume|load"`
	Level   float64 `help:"Level of the interval in percent." default:"95"`
	Events  string  `help:"CSV file of past and future events: name,start,end[,every]. An empty end marks a permanent change, such as a deployment." placeholder:"FILE"`
	Season  []int   `help:"Season lengths in steps, such as 24,168. By default they are detected in each series." placeholder:"N"`

	events []forecast.Event // read from Events
	hints  io.Writer        // may be nil
}

// gcPercent is the GC percentage for these commands. It costs a fifth more CPU time, and keeps the heap for a thousand
// series about as small as the program itself.
const gcPercent = 25

// run calls a command with the input. It applies gcPercent, since the process does nothing but forecast.
func (f *SeriesFlags) run(t terminal.Streams, command func(io.Reader) error) (err error) {
	if terminal.IsTerminal(t.Err) { // a script that merges both streams would find a hint among the lines of CSV
		f.hints = t.Err
	}
	if f.Model == modelVolume && (f.Events != "" || len(f.Season) > 0) {
		return errors.New("--events and --season apply only to --model load")
	}
	if f.events, err = predict.ReadEvents(f.Events, f.Format); err != nil {
		return err
	}
	debug.SetGCPercent(gcPercent)
	if f.Input == "-" {
		return command(t.In)
	}
	file, err := os.Open(f.Input)
	if err != nil {
		return fmt.Errorf("open input: %w", err)
	}
	defer file.Close()
	return command(file)
}

type forecastCommand struct {
	SeriesFlags `embed:""`
	Output      string `help:"File to write id,h,mean,lo,hi to. Defaults to standard output." placeholder:"FILE"`
}

// Run forecasts every series of the input. The output file is written atomically.
func (c forecastCommand) Run(ctx context.Context, t terminal.Streams) error {
	return c.run(t, func(in io.Reader) error {
		if c.Output == "" {
			return c.forecast(ctx, in, t.Out)
		}
		var failed error
		err := durable.Replace(c.Output, 0o600, func(out *os.File) error {
			failed = c.forecast(ctx, in, out)
			return errors.Join(failed, out.Chmod(0o644))
		})
		if err != nil && failed == nil {
			return fmt.Errorf("write output: %w", err)
		}
		return err
	})
}

// forecast writes id,h,mean,lo,hi for each series. Nothing is written when a series cannot be forecast.
func (f SeriesFlags) forecast(ctx context.Context, in io.Reader, out io.Writer) error {
	results, err := f.forecastAll(ctx, in)
	if err != nil {
		return err
	}
	w := bufio.NewWriter(out)
	if err := csvfile.Write(w, results); err != nil {
		return err
	}
	return w.Flush()
}

type backtestCommand struct {
	SeriesFlags `embed:""`
}

// Run prints the accuracy of each series' model on its history.
func (c backtestCommand) Run(ctx context.Context, t terminal.Streams) error {
	return c.run(t, func(in io.Reader) error { return c.backtest(ctx, in, t.Out) })
}

// backtest prints the accuracy of each series' model at earlier origins, followed by the mean over all series.
func (f SeriesFlags) backtest(ctx context.Context, in io.Reader, out io.Writer) error {
	results, err := f.forecastAll(ctx, in)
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

	fmt.Fprintf(w, "all (%d series)\t\t\t\t%s\t%s\t%s\n", len(results), figure(mase...), figure(skill...), figure(coverage...))
	unit, baseline := "the in-sample error of repeating the last season", "the last season"
	if f.Model == modelVolume {
		unit, baseline = "the mean change over as many steps", "the last value"
	}
	fmt.Fprintf(w, "\nMASE: error over %s.\nskill: share by which the error is below that of repeating %s at the same "+
		"origins; at or below zero the model adds nothing.\ncoverage: share of actual values inside the interval.\n",
		unit, baseline)
	if f.Model == modelVolume {
		fmt.Fprintf(w, "It is measured %d steps ahead, and is unknown if the history is too short for that.\n", f.Horizon)
	}
	return w.Flush()
}

// figure formats the mean of the finite values.
func figure(values ...float64) string {
	if values = slices.DeleteFunc(values, func(v float64) bool { return !forecast.Finite(v) }); len(values) == 0 {
		return "unknown"
	}
	return fmt.Sprintf("%.3f", forecast.Mean(values))
}

// forecastAll forecasts the series of a CSV file in parallel as they are read, and returns the results in file order.
func (f SeriesFlags) forecastAll(ctx context.Context, in io.Reader) ([]*forecast.Result, error) {
	var results []*forecast.Result
	var totals []string
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(runtime.GOMAXPROCS(0))
	err := csvfile.Each(in, f.Format, func(s forecast.Series) error {
		if len(f.events) > 0 && s.Start.IsZero() {
			return errors.New("events need series with times, in the shape id,time,value")
		}
		r := new(forecast.Result)
		results = append(results, r)
		if f.Model == "" && runningTotal(s.Values) {
			totals = append(totals, s.ID)
		}

		group.Go(func() (err error) {
			if f.Model == modelVolume {
				fan, err := volume.Forecast(s, f.Horizon, volume.Options{Level: f.Level})
				*r = fan.Result
				return err
			}
			*r, err = load.Forecast(s, f.Horizon, load.Options{Level: f.Level, Seasons: f.Season, Events: f.events})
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
	if len(totals) > 0 && f.hints != nil {
		fmt.Fprintf(f.hints, "hint: series %q looks like a running total (%d of %d series do); try --model volume\n",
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
