package history

import (
	"strings"
	"time"

	"foreshadow/sql/sqlerr"
)

// BranchSize is the unit of the offset that is added to the primary's LSNs after its WAL was rewound. The offset keeps
// the agent's positions in commit order. At 4 PB it is so large that a position with an offset cannot be mistaken for
// an LSN of the primary, and the LSN stays readable in the lower digits.
const BranchSize LSN = 1 << 52

// abandoned marks a position without such an offset as one of the agent's, so that it is not taken as an LSN of the
// current primary.
const abandoned LSN = 1 << 63

// Fork records that the primary abandoned the end of the WAL that the agent had read, as after a failover or a restore.
// Shared and End are positions of the agent.
type Fork struct {
	Shared        LSN       // the last position that both branches have in common; 0 if it is not known
	End           LSN       // the last position of the abandoned branch
	Before, After LSN       // the offsets of the abandoned branch and of the new one
	Lost          time.Time `json:",omitzero"` // when the loss of captured commits was detected
}

// Forks are the forks of one database, oldest first.
type Forks []Fork

// Resolve returns the agent's position for a user-supplied LSN of the primary. It rejects an LSN that lies on more than
// one branch, even if the agent has not yet seen the current branch reach it.
func (forks Forks) Resolve(lsn LSN) (LSN, error) {
	if len(forks) == 0 || lsn == 0 {
		return lsn, nil
	}
	if lsn > abandoned {
		return lsn - abandoned, nil
	}

	var found []LSN
	start := LSN(0) // the branch covers the LSNs after start
	for _, f := range forks {
		if f.After >= BranchSize && lsn >= f.After {
			return lsn, nil // already one of the agent's positions
		}
		// Earlier releases chose offsets so small that all later positions can be mistaken for LSNs of the primary.
		small := f.Before == 0 && f.After%BranchSize != 0
		if lsn > start && (lsn+f.Before <= f.End || small) {
			found = append(found, lsn+f.Before)
		}
		start = max(min(f.Shared, f.End), f.Before) - f.Before
	}

	if lsn > start {
		found = append(found, lsn+forks[len(forks)-1].After)
	}
	if len(found) == 1 {
		return found[0], nil
	}
	return 0, ambiguous(lsn, found)
}

func ambiguous(lsn LSN, positions []LSN) error {
	var choices []string
	for i, p := range positions {
		if i > 0 && p == positions[i-1] {
			continue // the branches have the same offset, and the agent has read only the first one at this position
		}
		if p < BranchSize {
			p += abandoned
		}
		choices = append(choices, "'"+p.String()+"'")
	}
	return sqlerr.New(sqlerr.SnapshotTooOld, "position %s is ambiguous", lsn).
		WithDetail("The primary's WAL went back in a failover or restore, so this position is on more than one branch.").
		WithHint("Use a time, or select a branch with one of these positions, oldest branch first: %s.",
			strings.Join(choices, ", "))
}

// Primary returns the LSN that a position of the agent has, or had, on the primary.
func (forks Forks) Primary(position LSN) LSN {
	offset := LSN(0)
	for _, f := range forks {
		if position > f.End {
			offset = f.After
		}
	}
	return position - min(offset, position)
}
