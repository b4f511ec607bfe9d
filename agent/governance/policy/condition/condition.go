// Package condition evaluates the conditions of policies: the date on which a forecast is expected to exceed a
// threshold, and how early that could happen. It computes no forecasts; current and past ones come from agent/predict.
package condition

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"foreshadow/forecast"
	"foreshadow/sql/ast"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

const day = 24 * time.Hour

// The kinds of conditions, as in ast.Condition.
const (
	kindLimit       = "limit"
	kindVolume      = "volume"
	kindLoad        = "load"
	kindRisk        = "risk"
	kindPlanChanges = "plan_changes"
)

// Condition defines when a policy acts. It has the fields of ast.Condition, and its JSON is part of the approved plan.
type Condition struct {
	Kind    string        `json:"kind"`
	Object  string        `json:"object,omitempty"`
	Measure string        `json:"measure,omitempty"`
	Value   string        `json:"value,omitempty"`
	Within  time.Duration `json:"-"`
}

// ErrNoData and ErrStale are wrapped by errors for a condition that cannot be evaluated. Such a condition is neither
// true nor false.
var (
	ErrNoData = errors.New("no data")
	ErrStale  = errors.New("the forecast is out of date")
)

// Forecasts are hourly, and maxWithin leaves room for Clear within the longest forecast.
const (
	minWithin = time.Hour
	maxWithin = 3000 * day
)

// Parse validates a condition as far as is possible without data. within is the evaluated WITHIN clause.
func Parse(c ast.Condition, within time.Duration) (Condition, error) {
	out := Condition{Kind: c.Kind, Object: c.Object, Measure: c.Measure, Value: strings.TrimSpace(c.Value), Within: within}
	if within < minWithin || within > maxWithin {
		return out, sqlerr.New(sqlerr.InvalidParameterValue, "a condition looks between an hour and %d days ahead",
			maxWithin/day).WithHint("Write WITHIN '30 days'.")
	}
	switch c.Kind {
	case kindLimit, kindVolume, kindLoad:
		_, err := out.threshold()
		return out, err
	case kindRisk:
		return out, out.checkRisk()
	case kindPlanChanges:
		_, err := out.flips()
		return out, err
	}
	return out, sqlerr.New(sqlerr.FeatureNotSupported, "conditions of kind %q are not supported", c.Kind)
}

// threshold returns the value that a LIMIT, VOLUME or LOAD condition compares with forecasts.
func (c Condition) threshold() (forecast.Threshold, error) {
	switch c.Kind {
	case kindVolume:
		return c.volume()
	case kindLoad:
		return c.load()
	}
	if !slices.Contains(forecast.LimitKinds, c.Value) {
		return forecast.Threshold{}, sqlerr.New(sqlerr.UndefinedObject, "unrecognized kind of limit %q", c.Value).
			WithHint("Valid kinds are %s.", strings.Join(forecast.LimitKinds, ", "))
	}
	return forecast.Threshold{Kind: c.Value, Object: c.Object}, nil
}

// The verdicts that a policy can wait for, in order of severity.
var verdicts = []string{"careful", "dangerous"}

func (c Condition) checkRisk() error {
	switch {
	case strings.TrimSpace(c.Object) == "":
		return sqlerr.New(sqlerr.InvalidParameterValue, "the condition names no schema change").
			WithHint("Write RISK 'ALTER TABLE ...' IS dangerous.")
	case !slices.Contains(verdicts, c.Value):
		return sqlerr.New(sqlerr.InvalidParameterValue, "a policy cannot wait for the verdict %q", c.Value).
			WithHint("Write %s.", strings.Join(verdicts, " or "))
	}
	return nil
}

// flips returns the number of changed plans that must be exceeded. The default is 0.
func (c Condition) flips() (int, error) {
	if c.Value == "" {
		return 0, nil
	}
	n, err := strconv.Atoi(c.Value)
	if err != nil || n < 0 {
		return 0, sqlerr.New(sqlerr.InvalidParameterValue, "%q is not a number of statements", c.Value).
			WithHint("Write a whole number, such as PLAN_CHANGES IN 'name' > '5'.")
	}
	return n, nil
}

// String returns the condition in SQL syntax.
func (c Condition) String() string {
	var what string
	switch c.Kind {
	case kindLimit:
		what = "LIMIT " + quote.Standard(c.Value)
		if c.Object != "" {
			what += " OF " + quote.Standard(c.Object)
		}
		what += " REACHED"
	case kindVolume:
		what = "VOLUME (" + quote.Standard(c.Object)
		if c.Measure != "" {
			what += ", " + quote.Standard(c.Measure)
		}
		what += ") > " + quote.Standard(c.Value)
	case kindLoad:
		what = "LOAD " + quote.Standard(c.Measure) + " > " + quote.Standard(c.Value)
	case kindRisk:
		what = "RISK " + quote.Standard(c.Object) + " IS " + c.Value
	case kindPlanChanges:
		what = "PLAN_CHANGES IN " + quote.Standard(c.Object)
		if c.Value != "" {
			what += " > " + quote.Standard(c.Value)
		}
	}
	return what + " WITHIN " + quote.Standard(c.within())
}

// within formats the horizon, such as "30 days".
func (c Condition) within() string {
	if c.Within%day != 0 {
		return fmt.Sprintf("%.0f seconds", c.Within.Seconds())
	}
	return fmt.Sprintf("%d days", c.Within/day)
}

// plain is a Condition without its methods.
type plain Condition

// encoded is the JSON form of a Condition, with Within as text such as "30 days".
type encoded struct {
	plain
	Within string `json:"within"`
}

func (c Condition) MarshalJSON() ([]byte, error) { return json.Marshal(encoded{plain(c), c.within()}) }

func (c *Condition) UnmarshalJSON(text []byte) error {
	var in encoded
	if err := json.Unmarshal(text, &in); err != nil {
		return err
	}
	*c = Condition(in.plain)
	number, unit, _ := strings.Cut(in.Within, " ")
	n, err := strconv.ParseInt(number, 10, 64)
	length, known := map[string]time.Duration{"days": day, "seconds": time.Second}[unit]
	if err != nil || !known {
		return fmt.Errorf("%q is not a valid horizon for a condition", in.Within)
	}
	c.Within = time.Duration(n) * length
	return nil
}
