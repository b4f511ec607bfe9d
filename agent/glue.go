package agent

import (
	"foreshadow/agent/governance/login"
	"foreshadow/agent/governance/snapshots"
	"foreshadow/agent/mirror"
	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/rehearse"
	"foreshadow/agent/predict"
	"foreshadow/agent/predict/sampler"
	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/verify"
	"foreshadow/cluster"
	"foreshadow/pgwire"
	"foreshadow/sql/engine"
)

// Interfaces are declared by their callers. These assertions check them against their implementations.
var (
	_ pgwire.Handler             = (*engine.Engine)(nil)
	_ pgwire.Certifier           = login.Authenticator{}
	_ pgwire.AuthFailureObserver = login.Authenticator{}
	_ engine.MirrorSession       = (*mirror.Session)(nil)
	_ engine.Comparer            = (*verify.Verifier)(nil)
	_ snapshots.Trail            = (*cluster.Node)(nil)
	_ rehearse.Instances         = (*orchestrator.Orchestrator)(nil)
	_ predict.Store              = (*shadow.DB)(nil)
	_ sampler.Store              = (*shadow.DB)(nil)
	_ orchestrator.Predictor     = (*predict.Runner)(nil)
	_ orchestrator.PastPredictor = (*predict.Runner)(nil)
)
