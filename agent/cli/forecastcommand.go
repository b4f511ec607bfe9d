package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"

	"foreshadow/cluster/durable"
	"foreshadow/forecast/csvfile"
)

// seriesFlags are shared by forecast and backtest.
type seriesFlags struct {
	csvfile.Format `embed:""`

	Input   string  `help:"CSV file: wide (id,V1,V2,...; one series a line), long (id,time,value) or dated (day,orders,users; one series a column); - is standard input." required:"" placeholder:"FILE"`
	Horizon int     `help:"Steps ahead." required:"" placeholder:"N"`
	Model   string  `help:"volume for amounts that accumulate, with one value a day; load (the default) for rates and levels." enum:",volume,load" default:"" placeholder:"volume|load"`
	Level   float64 `help:"Level of the interval in percent." default:"95"`
	Events  string  `help:"CSV file of past and future events: name,start,end[,every]. An empty end marks a permanent change, such as a deployment." placeholder:"FILE"`
	Season  []int   `help:"Season lengths in steps, such as 24,168. By default they are detected in each series." placeholder:"N"`
}

func (f seriesFlags) options(t terminal) (ForecastOptions, error) {
	opt := ForecastOptions{Model: f.Model, Horizon: f.Horizon, Level: f.Level, Season: f.Season, Format: f.Format}
	if isTerminal(t.err) { // a script that merges both streams would find a hint among the lines of CSV
		opt.Hints = t.err
	}
	if f.Model == modelVolume && (f.Events != "" || len(f.Season) > 0) {
		return opt, errors.New("--events and --season apply only to --model load")
	}
	if f.Events == "" {
		return opt, nil
	}
	file, err := os.Open(f.Events)
	if err != nil {
		return opt, fmt.Errorf("open events: %w", err)
	}
	defer file.Close()
	if opt.Events, err = csvfile.Events(file, f.Format); err != nil {
		return opt, fmt.Errorf("read events: %w", err)
	}
	return opt, nil
}

// gcPercent is the GC percentage for these commands. It costs a fifth more CPU time, and keeps the heap for a thousand
// series about as small as the program itself.
const gcPercent = 25

// run calls a command with the options and the input. It applies gcPercent, since the process does nothing but forecast.
func (f seriesFlags) run(t terminal, command func(ForecastOptions, io.Reader) error) error {
	opt, err := f.options(t)
	if err != nil {
		return err
	}
	debug.SetGCPercent(gcPercent)
	if f.Input == "-" {
		return command(opt, t.in)
	}
	file, err := os.Open(f.Input)
	if err != nil {
		return fmt.Errorf("open input: %w", err)
	}
	defer file.Close()
	return command(opt, file)
}

type forecastCommand struct {
	seriesFlags `embed:""`
	Output      string `help:"File to write id,h,mean,lo,hi to. Defaults to standard output." placeholder:"FILE"`
}

// Run forecasts every series of the input. The output file is written atomically.
func (c forecastCommand) Run(ctx context.Context, t terminal) error {
	return c.run(t, func(opt ForecastOptions, in io.Reader) error {
		if c.Output == "" {
			return Forecast(ctx, opt, in, t.out)
		}
		var failed error
		err := durable.Replace(c.Output, 0o600, func(out *os.File) error {
			failed = Forecast(ctx, opt, in, out)
			return errors.Join(failed, out.Chmod(0o644))
		})
		if err != nil && failed == nil {
			return fmt.Errorf("write output: %w", err)
		}
		return err
	})
}

type backtestCommand struct {
	seriesFlags `embed:""`
}

// Run prints the accuracy of each series' model on its history.
func (c backtestCommand) Run(ctx context.Context, t terminal) error {
	return c.run(t, func(opt ForecastOptions, in io.Reader) error { return Backtest(ctx, opt, in, t.out) })
}
