package migrations

import "strings"

// Place is a line of a migration's file. Lines are numbered from 1.
type Place struct {
	Path string
	Line int
}

// Find returns the places of a statement of the plan's script, in the order in which they run.
func (p *Plan) Find(statement string) (places []Place) {
	var wanted string
	for _, piece := range splitQuery(statement) {
		wanted += withoutTerminator(piece.statement)
	}

	for _, u := range p.units {
		for i, query := range u.queries {
			if wanted == "" || !strings.Contains(query, wanted) {
				continue
			}
			for _, piece := range splitQuery(query) {
				if withoutTerminator(piece.statement) == wanted {
					places = append(places, Place{u.source.path, u.lineOf(i, piece.offset)})
				}
			}
		}
	}
	return places
}

func withoutTerminator(statement string) string { return strings.TrimRight(statement, "; \t\r\n") }
