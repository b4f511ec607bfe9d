package state

import (
	"cmp"
	"maps"
	"slices"
)

// modelOrDefault returns a source's model without creating it.
func (d *data) modelOrDefault(t Target) Model {
	if m, ok := d.Models[modelKey(t)]; ok {
		return *m
	}
	return Model{Agent: t.Agent, Source: t.Source}
}

// model returns a source's model, creating it if necessary.
func (x *step) model(t Target) *Model {
	m := cmp.Or(x.d.Models[modelKey(t)], &Model{Agent: t.Agent, Source: t.Source})
	x.d.Models[modelKey(t)] = m
	return m
}

// modelsOf returns the models of an agent's sources, without those that legacy.go interprets.
func (d *data) modelsOf(agent string) []Model {
	return slices.DeleteFunc(values(d.Models), func(m Model) bool {
		return m.Agent != agent || m.Params[legacySource] != "" || m.Params[legacyFormer] != ""
	})
}

func checkInitialize(d *data, r *Request) *Refusal {
	if d.modelOrDefault(r.Target).Initialized {
		return refuse(codeDuplicate, "the predictive model of source %q is initialized already", r.Target.Source).
			hint("Change it with ALTER PREDICTIVE MODEL SET (...).")
	}
	return nil
}

func checkAlterModel(d *data, r *Request) *Refusal {
	if !d.modelOrDefault(r.Target).Initialized {
		return refuse(codeNotInState, "the predictive model of source %q is not initialized", r.Target.Source).
			hint("Begin with INITIALIZE PREDICTIVE MODEL.")
	}
	return nil
}

// setParams merges the arguments into the model's parameters.
func setParams(x *step, r *Request) string {
	m := x.model(r.Target)
	m.Initialized = true
	m.Request = r.ID
	if m.Params == nil && len(r.Args) > 0 {
		m.Params = map[string]string{}
	}
	maps.Copy(m.Params, r.Args)
	x.bump(modelKey(r.Target))
	return ""
}

func checkActivate(d *data, r *Request) *Refusal {
	if d.modelOrDefault(r.Target).Activation == active {
		return refuse(codeNotInState, "predictive instances of source %q are active already", r.Target.Source)
	}
	return nil
}

func activate(x *step, r *Request) string {
	x.setActivation(r.Target, active)
	return ""
}
