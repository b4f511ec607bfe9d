package state

// ProposePerson is Propose for the kinds that release 1 does not know.
type ProposePerson struct{ Propose }

// Command returns the command that carries the proposal in the log.
func (c *Propose) Command() Command {
	if c.Kind.FirstPassword() {
		return &ProposePerson{*c}
	}
	return c
}

func (c *ProposePerson) apply(x *step) (uint64, *Refusal) {
	if !c.Kind.FirstPassword() {
		return 0, refuse(codeInvalid, "%s is proposed by another command", c.Kind)
	}
	return c.Propose.apply(x)
}
