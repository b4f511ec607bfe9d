package condition

import (
	"encoding/json"
	"strconv"
	"strings"
	"testing"
	"time"

	"foreshadow/sql/ast"
	"foreshadow/sql/parse"
	"foreshadow/sql/sqlerr"

	"github.com/google/go-cmp/cmp"
)

func TestParseValidatesConditions(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		ast.Condition
		within time.Duration
		code   string // of the refusal, or empty
	}{
		"a limit":                 {ast.Condition{Kind: "limit", Value: "disk"}, 30 * day, ""},
		"one object":              {ast.Condition{Kind: "limit", Value: "integer_key", Object: "public.a.id"}, 30 * day, ""},
		"no such limit":           {ast.Condition{Kind: "limit", Value: "patience"}, 30 * day, sqlerr.UndefinedObject},
		"bytes":                   {ast.Condition{Kind: "volume", Object: "public.a", Value: "500 GB"}, 60 * day, ""},
		"rows":                    {ast.Condition{Kind: "volume", Object: "public.a", Measure: "rows", Value: "2e9"}, day, ""},
		"rows in bytes":           {ast.Condition{Kind: "volume", Object: "a", Measure: "rows", Value: "2 GB"}, day, "22023"},
		"no such measure":         {ast.Condition{Kind: "volume", Object: "a", Measure: "mass", Value: "2"}, day, "42704"},
		"no table":                {ast.Condition{Kind: "volume", Value: "2 GB"}, day, "22023"},
		"no size":                 {ast.Condition{Kind: "volume", Object: "a", Value: "much"}, day, "22023"},
		"no unit of size":         {ast.Condition{Kind: "volume", Object: "a", Value: "5 GX"}, day, "22023"},
		"nothing":                 {ast.Condition{Kind: "volume", Object: "a", Value: "0 GB"}, day, "22023"},
		"not a number":            {ast.Condition{Kind: "volume", Object: "a", Value: "NaN"}, day, "22023"},
		"a short name":            {ast.Condition{Kind: "load", Measure: "cpu", Value: "80 %"}, 7 * day, ""},
		"a share of the whole":    {ast.Condition{Kind: "load", Measure: "memory", Value: "80%"}, 7 * day, ""},
		"more than all":           {ast.Condition{Kind: "load", Measure: "cpu", Value: "80"}, day, "22023"},
		"more memory than all":    {ast.Condition{Kind: "load", Measure: "memory", Value: "800 %"}, day, "22023"},
		"memory in what":          {ast.Condition{Kind: "load", Measure: "memory", Value: "80"}, day, "22023"},
		"memory in bytes":         {ast.Condition{Kind: "load", Measure: "host.memory_used", Value: "8 GB"}, day, ""},
		"so many connections":     {ast.Condition{Kind: "load", Measure: "connections", Value: "80"}, day, ""},
		"a series":                {ast.Condition{Kind: "load", Measure: "db.wal_bytes", Value: "50 MB/s"}, 7 * day, ""},
		"no such series":          {ast.Condition{Kind: "load", Measure: "luck", Value: "1"}, 7 * day, "42704"},
		"a share of nothing":      {ast.Condition{Kind: "load", Measure: "statements", Value: "80 %"}, day, "22023"},
		"what falls":              {ast.Condition{Kind: "load", Measure: "host.disk_free", Value: "1 GB"}, day, "0A000"},
		"a verdict":               {ast.Condition{Kind: "risk", Object: "DROP TABLE a", Value: "careful"}, day, ""},
		"no verdict to wait for":  {ast.Condition{Kind: "risk", Object: "DROP TABLE a", Value: "safe"}, day, "22023"},
		"no change":               {ast.Condition{Kind: "risk", Value: "dangerous"}, day, "22023"},
		"any plan":                {ast.Condition{Kind: "plan_changes", Object: "next"}, day, ""},
		"so many plans":           {ast.Condition{Kind: "plan_changes", Object: "next", Value: "5"}, day, ""},
		"half a plan":             {ast.Condition{Kind: "plan_changes", Object: "next", Value: "0.5"}, day, "22023"},
		"a moment":                {ast.Condition{Kind: "limit", Value: "disk"}, time.Minute, "22023"},
		"the past":                {ast.Condition{Kind: "limit", Value: "disk"}, -day, "22023"},
		"beyond all forecasts":    {ast.Condition{Kind: "limit", Value: "disk"}, 3650 * day, "22023"},
		"a kind of a later agent": {ast.Condition{Kind: "mood"}, day, "0A000"},
	} {
		got, err := Parse(c.Condition, c.within)
		if err == nil {
			err = got.CheckShare()
		}
		if sqlerr.Code(err) != c.code && (c.code != "" || err != nil) {
			t.Errorf("%s: %v, want %q", name, err, c.code)
		}
		text, err := json.Marshal(got)
		if err != nil {
			t.Fatal(err)
		}
		var again Condition
		if err := json.Unmarshal(text, &again); err != nil || again != got {
			t.Errorf("%s: %s was read as %+v: %v, want %+v", name, text, again, err, got)
		}
	}
}

func TestConditionPrintsAsWritten(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		"LIMIT 'disk' REACHED WITHIN '30 days'", "LIMIT 'integer_key' OF 'public.a.id' REACHED WITHIN '30 days'",
		"VOLUME ('public.orders') > '500 GB' WITHIN '60 days'", "VOLUME ('public.a', 'rows') > '1000000' WITHIN '60 days'",
		"LOAD 'cpu' > '80 %' WITHIN '7 days'", "PLAN_CHANGES IN 'next' WITHIN '7 days'",
		"RISK 'ALTER TABLE a ALTER b SET DEFAULT ''x''' IS dangerous WITHIN '90 days'",
		"PLAN_CHANGES IN 'next' > '5' WITHIN '36 hours'",
	} {
		st, err := parse.Statement("CREATE PREDICTIVE POLICY p WHEN " + text + " DO NOTIFY")
		if err != nil {
			t.Fatal(err)
		}
		when := st.(ast.CreatePolicy).When
		number, unit, _ := strings.Cut(when.Within, " ")
		n, _ := strconv.Atoi(number)
		c, err := Parse(*when, time.Duration(n)*map[string]time.Duration{"days": day, "hours": time.Hour}[unit])
		if want := strings.Replace(text, "36 hours", "129600 seconds", 1); err != nil || c.String() != want {
			t.Errorf("%s became %s, %v", want, c, err)
		}
	}
}

func TestAmountsAreParsedWithUnits(t *testing.T) {
	t.Parallel()
	got := map[string]float64{}
	for text, unit := range map[string]string{"500 GB": "bytes", "1.5tb": "bytes", "10 MB/s": "bytes/s", "4096": "bytes",
		"80 %": "share", "0.8": "share", "2000/s": "1/s", "2000": "1/s", "1e6": "rows", "40 connections": "connections"} {
		v, err := parseAmount(text, unit)
		if err != nil {
			t.Error(err)
		}
		got[text] = v
	}

	want := map[string]float64{"500 GB": 500 << 30, "1.5tb": 3 << 39, "10 MB/s": 10 << 20, "4096": 4096, "80 %": 0.8,
		"0.8": 0.8, "2000/s": 2000, "2000": 2000, "1e6": 1e6, "40 connections": 40}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("amounts differ (-want +got):\n%s", d)
	}
	for want, v := range map[string]struct {
		v    float64
		unit string
	}{"500 GB": {500 << 30, "bytes"}, "1.5 TB/s": {3 << 39, "bytes/s"}, "12 bytes": {12, "bytes"}, "80 %": {0.8, "share"},
		"2000/s": {2000, "1/s"}, "2147483647 ids": {1<<31 - 1, "ids"}, "0.25": {0.25, ""}} {
		if got := amount(v.v, v.unit); got != want {
			t.Errorf("%v %s is worded %q, want %q", v.v, v.unit, got, want)
		}
	}
}
