package statement

func (p Place) String() string {
	return [...]string{"other", "equal", "range", "pattern", "in", "limit", "offset", "insert", "set", "field", "part",
		"wildcard", "option"}[p]
}
