package state

// Retained snapshots are derived from the executed requests, not stored separately, so older agents can read the state
// until the first snapshot is created. The request of a retained snapshot is never archived.

func snapshotKey(t Target) string { return "snapshot/" + t.Agent + "/" + t.Name }

// retainedSnapshots returns the creating requests of the retained snapshots, by snapshot key.
func (d *data) retainedSnapshots() map[string]*Request {
	made := map[string]*Request{}
	var transferred []*Request
	for _, r := range d.Requests {
		switch {
		case r.Phase != Executed:
		case r.Kind == CreateSnapshot && d.transferred(r) != r:
			transferred = append(transferred, r)
		case r.Kind == CreateSnapshot:
			made[snapshotKey(r.Target)] = r
		case r.Kind == DropSnapshot:
			delete(made, snapshotKey(r.Target))
		}
	}

	// The new owner's earlier requests for the same name do not concern a transferred snapshot.
	for _, r := range transferred {
		if t := d.Transfers[r.ID]; !t.Dropped {
			made[snapshotKey(t.Target)] = r
		}
	}
	return made
}

func (d *data) snapshot(t Target) *Request { return d.retainedSnapshots()[snapshotKey(t)] }

func checkCreateSnapshot(d *data, r *Request) *Refusal {
	if r.Target.Name == "" {
		return refuse(codeInvalidName, "a snapshot needs a name")
	}
	if d.snapshot(r.Target) != nil {
		return refuse(codeDuplicate, "snapshot %q already exists", r.Target.Name)
	}
	return nil
}

func checkSnapshot(d *data, r *Request) *Refusal {
	if d.snapshot(r.Target) == nil {
		return refuse(codeUndefined, "snapshot %q does not exist", r.Target.Name).
			hint("SELECT * FROM foreshadow.snapshots lists them.")
	}
	return nil
}

// changeSnapshot makes other requests for the same name stale.
func changeSnapshot(x *step, r *Request) string {
	x.bump(snapshotKey(r.Target))
	return ""
}

func dropSnapshot(x *step, r *Request) string {
	for id, t := range x.d.Transfers {
		if snapshotKey(t.Target) == snapshotKey(r.Target) && x.d.find(id).Kind == CreateSnapshot {
			t.Dropped = true
			x.d.Transfers[id] = t
		}
	}
	return changeSnapshot(x, r)
}

// Snapshots returns the creating requests of the retained snapshots with their current targets, in ID order.
func (s *State) Snapshots() (out []Request) {
	held := s.d.retainedSnapshots()
	for _, r := range s.d.Requests {
		if current := s.d.transferred(r); held[snapshotKey(current.Target)] == r {
			out = append(out, current.clone())
		}
	}
	return out
}
