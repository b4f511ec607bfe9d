package state

import "slices"

// Version is the version of this state machine. An agent stops at an entry of a later version, so such an entry is
// written only when every agent reports support for it. A command or kind that the last release lacks needs a new
// version.
const Version = 5

// The first command number of each version.
const (
	firstOfTwo   = 17
	firstOfThree = 38
	firstOfFour  = 40
)

var kindsOfOne = []Kind{
	InitializeModel, AlterModel, ActivateInstances, CreateInstance, AlterInstance, DropInstance, Unfreeze, AddMember,
	DropMember, ResolveRequest,
}

var kindsOfThree = []Kind{CreatePolicy, AlterPolicy, DropPolicy, ResumePolicy, SwitchOver}

// VersionOf returns the lowest version that supports a command.
func VersionOf(c Command) int {
	p, proposes := c.(*Propose)
	switch n := numberOf(c); {
	case proposes && p.Kind == SwitchOver && p.Args[ArgManager] != "": // earlier versions would refuse it
		return 5
	case n >= firstOfFour:
		return 4
	case n >= firstOfThree || proposes && slices.Contains(kindsOfThree, p.Kind):
		return 3
	case n >= firstOfTwo || proposes && !slices.Contains(kindsOfOne, p.Kind):
		return 2
	}
	return 1
}

// Version returns the highest version that any applied entry has required.
func (s *State) Version() int { return max(1, s.d.Version) }
