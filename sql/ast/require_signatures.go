package ast

// RequireSignatures is ALTER CLUSTER REQUIRE [NO] SIGNATURES. It is governed.
type RequireSignatures struct{ Required bool }

func (RequireSignatures) statement() {}
