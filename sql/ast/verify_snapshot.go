package ast

// VerifySnapshot is VERIFY SNAPSHOT name, which rereads the rows and compares them with the digest from the snapshot's
// creation.
type VerifySnapshot struct{ Name string }

func (VerifySnapshot) statement() {}
