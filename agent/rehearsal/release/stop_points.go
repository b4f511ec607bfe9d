package release

import (
	"slices"
	"strconv"
	"strings"

	"foreshadow/forecast/risk"
	"foreshadow/sql/lexer"
	"foreshadow/sql/parameter"
)

// stopPoint is a place at which a deployment can end with a part of its work committed.
type stopPoint struct {
	next   int // the first part of the script that has not completed
	resume int // the part with which a second run begins

	// At most one of these is set, if the deployment ends inside the next part.
	isWaiting bool   // a statement with CONCURRENTLY waits for another transaction
	cutCode   string // runs instead, and commits only a part of the work
}

func (p stopPoint) isInside() bool { return p.isWaiting || p.cutCode != "" }

// stopPoints returns the places after which a second run does something other than the rest of the first. resumes has the
// parts at which the tool continues, and setup has the statements with which it begins each run.
func stopPoints(parts []risk.Part, resumes map[int]bool, setup string) (points []stopPoint) {
	var resume int
	var inBlock, hasChange, hasSetting bool
	for i, p := range parts {
		kind, _ := classifyStatement(p.Text)
		switch {
		case inBlock:
		case resumes[i]:
			resume = i
			hasChange = false
			if hasSetting { // the new session lacks it
				points = append(points, stopPoint{next: i, resume: resume})
			}
		case hasChange:
			hasChange = false
			if hasFurtherChange(parts, i, resumes) {
				points = append(points, stopPoint{next: i, resume: resume})
			}
		}

		if !inBlock {
			points = append(points, pointsInside(p, stopPoint{next: i, resume: resume})...)
		}
		if control := lexer.TransactionControl(p.Text); control == lexer.Begins || control == lexer.Ends {
			inBlock = control == lexer.Begins
		}
		hasChange = hasChange || kind >= reading // a query can call a function that writes
		outlastsTransaction := kind == setting && !strings.HasPrefix(lexer.Outline(p.Text), "set local ") ||
			kind == reading && strings.Contains(p.Text, "set_config")
		hasSetting = hasSetting || outlastsTransaction && !strings.Contains(setup, p.Text)
	}
	return points
}

// hasFurtherChange reports whether a change follows from a part on, before the tool records its progress.
func hasFurtherChange(parts []risk.Part, from int, resumes map[int]bool) bool {
	for i := from; i < len(parts) && !resumes[i]; i++ {
		if kind, _ := classifyStatement(parts[i].Text); kind >= reading {
			return true
		}
	}
	return false
}

// pointsInside returns the stops within a statement that commits on its own.
func pointsInside(p risk.Part, at stopPoint) (points []stopPoint) {
	const cancelSQL = " RAISE query_canceled;"

	tokens := lexer.Scan(p.Text)
	switch {
	case p.Alone && slices.ContainsFunc(tokens, func(t lexer.Token) bool { return t.Is("concurrently") }):
		at.isWaiting = true
		return []stopPoint{at}
	case !p.Code:
		return nil
	case tokens[0].Is("call"): // where the procedure commits is not known, so all its work is repeated
		at.cutCode = p.Text
		return []stopPoint{at}
	}

	for _, body := range tokens {
		begin := strings.Index(p.Text[body.From:body.To], body.Value) // missing if the literal has escapes
		if body.Kind != lexer.Literal || begin < 0 {
			continue
		}
		words := lexer.Scan(body.Value)
		for i := 1; i < len(words); i++ {
			if end := body.From + begin + words[i].To; words[i-1].Is("commit") && words[i].Value == ";" {
				at.cutCode = p.Text[:end] + cancelSQL + p.Text[end:]
				points = append(points, at)
			}
		}
	}
	return points
}

// partsAtLines returns the first part on or after each of some ascending lines of a script.
func partsAtLines(script string, parts []risk.Part, lines []int) map[int]bool {
	found := map[int]bool{}
	line, counted := 1, 0
	for i, p := range parts {
		line += strings.Count(script[counted:p.End], "\n")
		counted = p.End
		for len(lines) > 0 && lines[0] <= line {
			found[i] = true
			lines = lines[1:]
		}
	}
	return found
}

func readResumeLines(o *releaseOptions, v string) error {
	for field := range strings.FieldsSeq(v) {
		line, err := strconv.Atoi(field)
		if err != nil || line < 1 {
			return parameter.Invalid("resume_lines", v, "Give line numbers of the script, such as '12 40'.")
		}
		o.resumeLines = append(o.resumeLines, line)
	}
	slices.Sort(o.resumeLines)
	return nil
}
