package predict

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

// Params holds the effective model parameters.
type Params struct {
	Level        float64       // interval level of load forecasts, in percent
	Seasons      []int         // season lengths of hourly series, in hours; nil detects them
	Horizon      time.Duration // for volume forecasts
	LoadHorizon  time.Duration
	LimitHorizon time.Duration // for limit forecasts
	MinHistory   time.Duration // below this, statements are forecast as a share of the total
	Quantile     float64       // default quantile for building instances
	Origins      int           // number of backtest origins
	Buckets      int           // minutes of history for expected changes
	SchemaWithin time.Duration // period for the probability of schema changes
}

type parameter struct {
	name, text, model, about string
	read                     func(p *Params, text string) error
}

// parameters lists all model parameters. Each has a field in Params.
var parameters = []parameter{
	{"level", "95", "load", "level of the intervals in percent",
		number.within(50, 99.9, func(p *Params) *float64 { return &p.Level })},
	{"season", seasonsFound, "load", "season lengths in hours, or found in each series", readSeasons},
	{"load_horizon", "7 days", "load", "how far ahead load is forecast",
		span.within(time.Hour, 28*day, func(p *Params) *time.Duration { return &p.LoadHorizon })},
	{"min_history", "48 hours", "load", "a statement with less history gets its share of the whole load",
		span.within(time.Hour, 365*day, func(p *Params) *time.Duration { return &p.MinHistory })},
	{"origins", "5", "load", "earlier origins at which models are tried",
		whole.within(1, 20, func(p *Params) *int { return &p.Origins })},
	{"horizon", "90 days", "volume", "how far ahead volumes are forecast",
		span.within(day, 3650*day, func(p *Params) *time.Duration { return &p.Horizon })},
	{"quantile", "0.5", "volume", "quantile of the forecast that an instance is built at",
		number.within(0.01, 0.99, func(p *Params) *float64 { return &p.Quantile })},
	{"limit_horizon", "1095 days", "limit", "how far ahead limits are looked for",
		span.within(day, 3650*day, func(p *Params) *time.Duration { return &p.LimitHorizon })},
	{"change_window", "60", "changes", "trailing minutes from which the coming changes are expected",
		whole.within(5, 1440, func(p *Params) *int { return &p.Buckets })},
	{"schema_within", "90 days", "schema", "span of time within which changes of the schema have their probability",
		span.within(day, 3650*day, func(p *Params) *time.Duration { return &p.SchemaWithin })},
}

var descriptions = map[string]string{
	"load":    "median of seasonal-lag regressions in a pool with naive and seasonal models, chosen by rolling origins",
	"volume":  "growth from the last value: its rate with trend and yearly season, periodic batches, or robust slopes",
	"limit":   "date at which the volume model reaches a maximum",
	"changes": "robust level of the trailing minutes",
	"schema": "logistic hazard of each table, learned from its own and other applications' histories, " +
		"and changes that limits force",
}

// inForce returns the defaults overridden by values.
func inForce(values map[string]string) map[string]string {
	m := map[string]string{}
	for _, p := range parameters {
		m[p.name] = p.text
	}
	maps.Copy(m, values)
	return m
}

// ValidateParams checks values of parameters. Missing ones keep their defaults.
func ValidateParams(values map[string]string) error {
	_, err := readParams(values)
	return err
}

func readParams(values map[string]string) (Params, error) {
	var out Params
	for _, p := range parameters {
		if err := p.read(&out, p.text); err != nil {
			return out, fmt.Errorf("default of %q: %w", p.name, err)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		i := slices.IndexFunc(parameters, func(p parameter) bool { return p.name == name })
		if i < 0 {
			return out, sqlerr.New(sqlerr.InvalidParameterValue, "unrecognized model parameter %q", name).
				WithHint("Known parameters are %s.", strings.Join(slices.Sorted(maps.Keys(inForce(nil))), ", "))
		}
		if err := parameters[i].read(&out, strings.TrimSpace(values[name])); err != nil {
			return out, sqlerr.New(sqlerr.InvalidParameterValue, "invalid value for model parameter %q: %s", name, err).
				WithHint("This parameter is the %s. Its default is %s.", parameters[i].about, parameters[i].text)
		}
	}
	return out, nil
}

// kind parses and formats one type of parameter value.
type kind[T cmp.Ordered] struct {
	name string
	read func(text string) (T, error)
	word func(T) string
}

var (
	number = kind[float64]{"a number", func(text string) (float64, error) { return strconv.ParseFloat(text, 64) },
		func(v float64) string { return fmt.Sprint(v) }}
	whole = kind[int]{"a whole number", strconv.Atoi, strconv.Itoa}
	span  = kind[time.Duration]{"an interval", parseSpan, spanText}
)

// within returns a parser that checks the bounds and stores the value in a field.
func (k kind[T]) within(low, high T, field func(*Params) *T) func(*Params, string) error {
	return func(p *Params, text string) error {
		v, err := k.read(text)
		if err != nil || !(v >= low && v <= high) {
			return fmt.Errorf("%q is not %s from %s to %s", text, k.name, k.word(low), k.word(high))
		}
		*field(p) = v
		return nil
	}
}

// parseSpan parses texts such as "90 days", "2 weeks" and "1 day 12 hours".
func parseSpan(text string) (time.Duration, error) {
	interval, err := units.ParseInterval(text)
	return interval.Nominal(), err
}

func spanText(d time.Duration) string {
	if d%day == 0 {
		return fmt.Sprintf("%d days", d/day)
	}
	return fmt.Sprintf("%d hours", d/time.Hour)
}

// seasonsFound is the value of season that detects the seasons of each series.
const seasonsFound = "found"

func readSeasons(p *Params, text string) error {
	p.Seasons = nil
	if text == seasonsFound {
		return nil
	}
	for _, part := range strings.Split(text, ",") {
		n, err := strconv.Atoi(strings.TrimSpace(part))
		if err != nil || n < 2 || n > 8784 || len(p.Seasons) == 3 {
			return fmt.Errorf("%q is not \"found\" or a list of up to three season lengths from 2 to 8784 hours", text)
		}
		p.Seasons = append(p.Seasons, n)
	}
	return nil
}
