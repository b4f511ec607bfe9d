package judge

import "foreshadow/agent/rehearsal/activity"

// supply gives one check the facts that it asks for, and notes the inputs from which they come. The check runs only if all
// of these were measured.
type supply struct {
	from   *judgment
	inputs []Input
}

func (s *supply) need(inputs ...Input) { s.inputs = append(s.inputs, inputs...) }

// needIfAttempted is for facts that refine a check. A test does not measure them after the change has failed.
func (s *supply) needIfAttempted(inputs ...Input) {
	for _, input := range inputs {
		if _, isAttempted := s.from.Measured[input]; isAttempted {
			s.need(input)
		}
	}
}

// missing returns an input that the check needs and lacks, preferably one with an error. Otherwise it returns "".
func (s *supply) missing() (missing Input, err error) {
	for _, input := range s.inputs {
		err, isAttempted := s.from.Measured[input]
		if err != nil {
			return input, err
		}
		if !isAttempted && s.from.Kind.needs(input) {
			missing = input
		}
	}
	return missing, nil
}

func (s *supply) limits() Limits            { return s.from.Limits }
func (s *supply) dismissed() []string       { return s.from.Dismissed }
func (s *supply) activity() activity.Record { return s.from.Activity }   // without it, nothing excuses a harm
func (s *supply) secondRuns() SecondRuns    { return s.from.SecondRuns } // these only warn

func (s *supply) migration() *MigrationFacts {
	s.need(ChangeInput)
	return &s.from.MigrationFacts
}

func (s *supply) locks() *LockFacts {
	s.need(ChangeInput)
	return &s.from.LockFacts
}

func (s *supply) server() *ServerFacts {
	s.need(ChangeInput)
	return &s.from.ServerFacts
}

func (s *supply) instance() *InstanceFacts {
	s.need(InstanceInput)
	return &s.from.InstanceFacts
}

// loadBefore is for a check that does not use LoadFacts.Compared.
func (s *supply) loadBefore() *LoadFacts {
	s.need(LoadBeforeInput)
	return &s.from.LoadFacts
}

func (s *supply) load() *LoadFacts {
	s.need(LoadAfterInput)
	return s.loadBefore()
}

// loadIfMeasured is for a check that also runs after the change has failed.
func (s *supply) loadIfMeasured() *LoadFacts {
	s.needIfAttempted(LoadAfterInput)
	return s.loadBefore()
}

func (s *supply) rows() *RowFacts {
	s.need(RowsInput)
	return &s.from.RowFacts
}

func (s *supply) constraints() *ConstraintFacts {
	s.need(ConstraintsInput)
	return &s.from.ConstraintFacts
}

func (s *supply) routines() *RoutineFacts {
	s.need(RoutinesInput)
	return &s.from.RoutineFacts
}

func (s *supply) contention() Contention {
	s.need(ContentionInput)
	return s.from.Contention
}

func (s *supply) lostPrivileges() []Privilege {
	s.need(PrivilegesInput)
	return s.from.LostPrivileges
}

func (s *supply) newStatements() judgedNewStatements {
	s.need(NewStatementsInput)
	return s.from.newStatements
}

func (s *supply) application() Application {
	s.need(ApplicationInput)
	return s.from.Application
}

func (s *supply) stops() []Stop {
	s.need(StopsInput)
	return s.from.Stops
}

func (s *supply) rollback() judgedRollback {
	s.need(RollbackInput)
	return s.from.rollback
}

func (s *supply) footprint() footprint {
	s.need(ChangeInput, InstanceInput)
	return s.from.footprint
}

func (s *supply) usage() *usage {
	s.need(ChangeInput, LoadBeforeInput)
	s.needIfAttempted(LoadAfterInput)
	return s.from.usage
}

func (s *supply) blocking() *blocking {
	s.need(ChangeInput, InstanceInput, LoadBeforeInput)
	s.needIfAttempted(LoadAfterInput, RowsInput)
	return s.from.blocking
}

func (s *supply) ownWrites() *ownWrites {
	s.need(ChangeInput, OwnRowsInput, ConstraintsInput)
	return s.from.ownWrites
}

func (s *supply) replay() *replay {
	s.need(ChangeInput, InstanceInput, LoadBeforeInput, LoadAfterInput, RowsInput, OwnRowsInput, ConstraintsInput)
	return s.from.replay
}

func (s *supply) reach() reach {
	s.need(ChangeInput, LoadBeforeInput, LoadAfterInput)
	return s.from.replay.reach
}

func (s *supply) behavior() *behavior {
	s.replay()
	s.need(BehaviorInput)
	return s.from.behavior
}

func (s *supply) errorDoubt() string {
	s.need(ChangeInput, InstanceInput, ConstraintsInput)
	return s.from.ErrorDoubt()
}

func (s *supply) accessAdvice() string { return s.from.accessAdvice }
