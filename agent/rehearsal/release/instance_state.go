package release

import (
	"context"
	"fmt"
	"slices"

	"foreshadow/agent/rehearsal/release/facts"
	"foreshadow/agent/rehearsal/workload"
)

// instanceState tells which parts of an instance have changed between two tests. Its texts are only compared.
type instanceState struct {
	nextXID   string            // changes with every write to the instance
	shared    string            // the objects that belong to no relation, such as functions and types
	relations map[uint32]string // the definition and the rows of each
	oids      map[string]uint32 // of the tables
}

// readInstanceState returns the state of the unchanged copy, whose next transaction ID is given.
func readInstanceState(ctx context.Context, t *measurement, nextXID string) (instanceState, error) {
	s := instanceState{nextXID: nextXID, relations: map[uint32]string{}, oids: map[string]uint32{}}
	objects, err := readObjects(ctx, t)
	if err != nil {
		return s, err
	}
	for _, o := range objects {
		if o.Kind == "table" {
			s.oids[o.Relation] = o.OID
		}
	}
	for _, o := range objects {
		if key, isKey := facts.ReferenceOf(o); isKey { // it adds triggers to the referenced table
			s.relations[s.oids[key.Parent]] += o.Hash
		}
		switch isMaterialized := o.Kind == "view" && o.Drop == ""; {
		case isMaterialized: // no counter shows a refresh
			s.relations[o.OID] += s.nextXID
		case o.Relation == "":
			s.shared += o.Hash
		default:
			s.relations[o.OID] += o.Hash
		}
	}

	// Only the instance counts its writes. It may have changed while the test waited for its copy, or since.
	current, err := readInstanceTables(ctx, t)
	for _, table := range slices.Concat(t.losses.instance, current) {
		for _, member := range table.Members {
			s.relations[member] += fmt.Sprint(table.SystemID, table.Files, table.Attempts, table.Analyses)
		}
	}
	return s, err
}

// differsFor reports whether the calls of a probe that was made in an earlier state may now have other outcomes.
func (s instanceState) differsFor(p *workload.Probe, earlier instanceState) bool {
	if s.nextXID == earlier.nextXID {
		return false
	}

	// The locks are those of only one call, and may be incomplete if it has failed.
	var used []uint32
	for _, l := range p.Locks {
		used = append(used, l.OID)
	}
	for relation := range p.Counters {
		if oid, isTable := earlier.oids[relation]; isTable {
			used = append(used, oid)
		}
	}
	hasChanged := func(oid uint32) bool { return s.relations[oid] != earlier.relations[oid] }
	return s.shared != earlier.shared || p.Result().Failed() > 0 || slices.ContainsFunc(used, hasChanged)
}
