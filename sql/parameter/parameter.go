// Package parameter parses the parameters of WITH (...) and SET (...) clauses, with uniform validation and errors.
package parameter

import (
	"foreshadow/sql/quote"
	"foreshadow/sql/units"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"foreshadow/sql/sqlerr"
)

// Definition is one parameter. Read stores its trimmed value, or returns an error from Invalid.
type Definition[T any] struct {
	Name  string
	Alter bool // SET may change it later
	Read  func(to *T, value string) error
}

// List holds a statement's parameters, in the order in which hints list them.
type List[T any] []Definition[T]

// Read parses the parameters of WITH into to. Unknown names and invalid values fail with SQLSTATE 22023. object names
// the object type in errors, such as "predictive instance".
func (l List[T]) Read(to *T, object string, given map[string]string) error {
	return l.read(to, object, given, false)
}

// Alter reads the parameters of SET, and refuses those that cannot be changed.
func (l List[T]) Alter(to *T, object string, given map[string]string) error {
	return l.read(to, object, given, true)
}

func (l List[T]) read(to *T, object string, given map[string]string, altering bool) error {
	for _, name := range slices.Sorted(maps.Keys(given)) {
		i := slices.IndexFunc(l, func(p Definition[T]) bool { return p.Name == name })
		switch {
		case i < 0:
			return sqlerr.New(sqlerr.InvalidParameterValue, "unrecognized %s parameter %q", object, name).
				WithHint("Valid parameters are %s.", l.names(altering))
		case altering && !l[i].Alter:
			return sqlerr.New(sqlerr.InvalidParameterValue, "parameter %q cannot be changed after creation", name).
				WithHint("Parameters that can be changed are %s.", l.names(true))
		}
		if err := l[i].Read(to, strings.TrimSpace(given[name])); err != nil {
			return err
		}
	}
	return nil
}

func (l List[T]) names(altering bool) string {
	var out []string
	for _, p := range l {
		if p.Alter || !altering {
			out = append(out, p.Name)
		}
	}
	return strings.Join(out, ", ")
}

// Invalid returns the error for an invalid value. The hint describes the valid values.
func Invalid(name, value, hint string) error {
	return sqlerr.New(sqlerr.InvalidParameterValue, "invalid value for parameter %q: %q", name, value).
		WithHint("%s", hint)
}

// Int reads a whole number.
func Int(value, name string, low, high int, to *int) error {
	n, err := strconv.Atoi(value)
	if err != nil || n < low || n > high {
		return Invalid(name, value, "Give a whole number from "+strconv.Itoa(low)+" to "+strconv.Itoa(high)+".")
	}
	*to = n
	return nil
}

// Choice reads one of at least two lower-case words, in any case.
func Choice[T ~string](value, name string, to *T, valid ...T) error {
	if *to = T(strings.ToLower(value)); slices.Contains(valid, *to) {
		return nil
	}
	others := quote.List(valid[:len(valid)-1], func(v T) string { return string(v) })
	return Invalid(name, value, "Valid values are "+others+" and "+string(valid[len(valid)-1])+".")
}

// Size reads a size in bytes that is not below least.
func Size(value, name, least, example string, to *int64) (err error) {
	low, _ := units.ParseSize(least)
	if *to, err = units.ParseSize(value); err != nil || *to < low {
		return Invalid(name, value, "Give a size of at least "+least+", such as '"+example+"'.")
	}
	return nil
}

// Bool parses on, off and their synonyms.
func Bool(value, name string, to *bool) error {
	switch strings.ToLower(value) {
	case "on", "true", "yes", "1":
		*to = true
	case "off", "false", "no", "0":
		*to = false
	default:
		return Invalid(name, value, "Give on or off.")
	}
	return nil
}

// Quantile parses a quantile such as 0.9 or p90.
func Quantile(value, name string, to *float64) error {
	q, err := strconv.ParseFloat(strings.TrimPrefix(value, "p"), 64)
	if strings.HasPrefix(value, "p") {
		q /= 100
	}
	if err != nil || math.IsNaN(q) || q < 0.01 || q > 0.99 {
		return Invalid(name, value, "Give a quantile from 0.01 to 0.99, such as 0.5 or 0.9.")
	}
	*to = math.Round(q*10000) / 10000
	return nil
}

// Factor reads a change such as +30%, -20% or x2, and plain numbers.
func Factor(value, name string, to *float64) error {
	number, change := strings.CutSuffix(value, "%")
	if !change {
		number = strings.TrimPrefix(value, "x")
	}
	f, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if signed := strings.HasPrefix(value, "+") || strings.HasPrefix(value, "-"); change && signed {
		f = 1 + f/100
	} else if change {
		f /= 100
	} else if signed {
		err = strconv.ErrSyntax
	}
	if err != nil || !(f >= 0.001 && f <= 1000) {
		return Invalid(name, value, "Give a change such as '+30%', or a factor such as 1.3.")
	}
	*to = f
	return nil
}
