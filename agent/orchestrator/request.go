package orchestrator

import (
	"cmp"
	"context"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"foreshadow/agent/orchestrator/build/masking"
	"foreshadow/agent/orchestrator/host/kubernetes"
	"foreshadow/sql/parameter"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

// Fidelity levels: planner statistics only, a sample of the rows, or all rows.
const (
	fidelityPlan   = "plan"
	fidelitySample = "sample"
	fidelityFull   = "full"
)

type requestParams struct {
	fidelity, backend string
	share, load       float64
	volume, clock     string
	backtest          string // the preferred basis; empty for an ordinary instance
	quantile          float64
	ttl               units.Interval
	ttlSet            bool
	maxSize, memory   int64
	cpu, connections  int
	seed              int64
	copies            int
	copyTTL           time.Duration
	masking           masking.Options
	apply             string // migration script
}

// parameters lists the parameters of CREATE and ALTER PREDICTIVE INSTANCE, in the order shown in hints.
var parameters = parameter.List[requestParams]{
	{Name: "fidelity", Read: func(w *requestParams, v string) error {
		return parameter.Choice(v, "fidelity", &w.fidelity, fidelityPlan, fidelitySample, fidelityFull)
	}},
	{Name: "share", Read: readShare},
	{Name: "quantile", Alter: true, Read: func(w *requestParams, v string) error {
		return parameter.Quantile(v, "quantile", &w.quantile)
	}},
	{Name: "ttl", Alter: true, Read: readTTL},
	{Name: "max_size", Alter: true, Read: func(w *requestParams, v string) error {
		return parameter.Size(v, "max_size", "1MB", "20GB", &w.maxSize)
	}},
	{Name: "cpu", Alter: true, Read: func(w *requestParams, v string) error {
		return parameter.Int(v, "cpu", 1, 1024, &w.cpu)
	}},
	{Name: "memory", Alter: true, Read: func(w *requestParams, v string) error {
		return parameter.Size(v, "memory", "64MB", "1GB", &w.memory)
	}},
	{Name: "connections", Alter: true, Read: func(w *requestParams, v string) error {
		return parameter.Int(v, "connections", 1, 1000, &w.connections)
	}},
	{Name: "seed", Read: readSeed},
	{Name: "backend", Read: func(w *requestParams, v string) error {
		return parameter.Choice(v, "backend", &w.backend, onHost, onKubernetes)
	}},
	{Name: "masking", Read: func(w *requestParams, v string) error {
		return parameter.Choice(v, "masking", &w.masking.Mode, masking.Rules, masking.Strict, masking.Off)
	}},
	{Name: "reason", Read: func(w *requestParams, v string) error { w.masking.Reason = v; return nil }},
	{Name: "apply", Read: func(w *requestParams, v string) error { w.apply = v; return nil }},
	{Name: "volume", Alter: true, Read: func(w *requestParams, v string) error { w.volume = v; return nil }}, // see whatIf
	{Name: "load", Alter: true, Read: readLoad},
	{Name: "clock", Alter: true, Read: func(w *requestParams, v string) error {
		return parameter.Choice(v, "clock", &w.clock, clockHorizon, clockReal, clockApplication)
	}},
	{Name: "backtest", Read: readBacktest},
	{Name: "copies", Alter: true, Read: func(w *requestParams, v string) error {
		return parameter.Int(v, "copies", 0, 100, &w.copies)
	}},
	{Name: "copy_ttl", Alter: true, Read: func(w *requestParams, v string) error {
		return readDuration(v, "copy_ttl", &w.copyTTL)
	}},
}

// alterParameters adds the horizon, which is a clause of CREATE. The engine evaluates it.
var alterParameters = append(parameter.List[requestParams]{
	{Name: "horizon", Alter: true, Read: func(*requestParams, string) error { return nil }},
}, parameters...)

// readParameters parses a WITH list; largest is the agent's limit of max_size. Unknown names and invalid values
// fail with 22023.
func readParameters(params map[string]string, largest int64) (requestParams, error) {
	w := requestParams{fidelity: fidelityFull, quantile: 0.5, seed: 1}
	if err := parameters.Read(&w, "predictive instance", params); err != nil {
		return w, err
	}
	if w.fidelity == fidelitySample {
		w.share = cmp.Or(w.share, 0.05)
	}
	return w, w.check(largest)
}

func (w requestParams) check(largest int64) error {
	switch {
	case w.maxSize > largest:
		return sqlerr.New(sqlerr.InvalidParameterValue, "max_size exceeds the agent's limit of %s", units.Size(largest))
	case w.fidelity != fidelitySample && w.share != 0:
		return sqlerr.New(sqlerr.InvalidParameterValue, "parameter \"share\" needs fidelity = sample").
			WithHint("Add fidelity = sample, or omit share.")
	}
	return nil
}

func readDuration(v, name string, to *time.Duration) error {
	interval, err := units.ParseInterval(v)
	if *to = interval.Nominal(); err != nil || *to < time.Second {
		return parameter.Invalid(name, v, "Give a positive interval, such as '8 hours'.")
	}
	return nil
}

func readShare(w *requestParams, v string) error {
	share, err := strconv.ParseFloat(v, 64)
	if err != nil || !(share >= 0.001 && share <= 0.9) {
		return parameter.Invalid("share", v, "Give a fraction of the rows from 0.001 to 0.9, such as 0.05.")
	}
	w.share = math.Round(share*10000) / 10000
	return nil
}

func readTTL(w *requestParams, v string) error {
	s, err := units.ParseInterval(v)
	start := time.Unix(0, 0).UTC()
	if err != nil || s.Add(start).Sub(start) < time.Second {
		return parameter.Invalid("ttl", v, "Give a positive interval, such as '7 days'.")
	}
	w.ttl, w.ttlSet = s, true
	return nil
}

func readSeed(w *requestParams, v string) (err error) {
	if w.seed, err = strconv.ParseInt(v, 10, 64); err != nil {
		return parameter.Invalid("seed", v, "Give a whole number.")
	}
	return nil
}

// chooseBackend decides where an instance runs. If pods offer only SQL, a request that needs the server's files selects
// the local backend, or fails if it names Kubernetes.
func (p *planner) chooseBackend(ctx context.Context, w *requestParams, tested bool) error {
	named, needsFiles := w.backend != "", w.fidelity == fidelityPlan || tested || w.apply != ""
	if w.backend = cmp.Or(w.backend, p.opts.Backend); w.backend == onHost || !needsFiles {
		return nil
	}

	var trial InstanceConfig
	if err := p.servers.cluster.place(ctx, &trial); err != nil || trial.hosted() {
		return err
	}
	if named {
		return kubernetes.ErrSQLOnly
	}
	w.backend = onHost
	return nil
}

// instanceName matches identifiers that need no quotes in SQL.
var instanceName = regexp.MustCompile(`^[a-z_][a-z0-9_$]{0,62}$`)

// checkName rejects names that are invalid, reserved or used by a source database.
func checkName(name string, reserved []string) error {
	if !instanceName.MatchString(name) {
		return sqlerr.New(sqlerr.InvalidName, "invalid name for a predictive instance: %q", name).
			WithHint("Use at most 63 lower-case letters, digits and underscores, starting with a letter.")
	}
	if slices.Contains([]string{"postgres", "template0", "template1", "foreshadow"}, name) ||
		strings.HasPrefix(name, "pg_") {
		return sqlerr.New(sqlerr.InvalidName, "name %q is reserved", name).WithHint("Choose another name.")
	}
	if slices.Contains(reserved, name) {
		return sqlerr.New(sqlerr.DuplicateObject, "name %q is used by a source database", name).
			WithHint("Choose another name, because clients connect to sources and instances by database name.")
	}
	return nil
}
