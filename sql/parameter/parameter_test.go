package parameter

import (
	"math"
	"testing"
)

type sample struct {
	on       bool
	quantile float64
	count    int
}

var samples = List[sample]{
	{Name: "on", Read: func(s *sample, v string) error { return Bool(v, "on", &s.on) }},
	{Name: "quantile", Read: func(s *sample, v string) error { return Quantile(v, "quantile", &s.quantile) }},
	{Name: "count", Alter: true, Read: func(s *sample, v string) error { return Int(v, "count", 1, 9, &s.count) }},
}

func TestReadAndAlterValidateParameters(t *testing.T) {
	t.Parallel()
	var s sample
	if err := samples.Read(&s, "sample", map[string]string{"on": " ON ", "quantile": "p90", "count": "3"}); err != nil ||
		s != (sample{true, 0.9, 3}) {
		t.Errorf("Read = %+v, %v, want true, 0.9 and 3", s, err)
	}
	for name, value := range map[string]string{"on": "maybe", "quantile": "1", "count": "10", "other": "1"} {
		if err := samples.Read(&s, "sample", map[string]string{name: value}); err == nil {
			t.Errorf("Read accepted the invalid %s = %s", name, value)
		}
	}
	if samples.Alter(&s, "sample", map[string]string{"count": "4"}) != nil || s.count != 4 ||
		samples.Alter(&s, "sample", map[string]string{"on": "off"}) == nil {
		t.Error("want Alter to accept the parameter count, and to reject the parameter on")
	}
}

func TestFactorAcceptsPercentagesAndMultiples(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]float64{"+30%": 1.3, "-20%": 0.8, "130%": 1.3, "x2": 2, "1.5": 1.5, "": 0, "+2": 0, "-100%": 0,
		"x": 0, "NaN": 0, "1e9": 0, "much": 0} {
		var f float64
		if err := Factor(text, "load", &f); math.Abs(f-want) > 1e-9 || (err == nil) != (want > 0) {
			t.Errorf("Factor(%q) = %v, %v, want %v", text, f, err, want)
		}
	}
}
