package migrations

import (
	"fmt"
	"math/big"
	"regexp"
	"strings"

	"foreshadow/sql/lexer"
)

// File is a migration that the report proposes.
type File struct {
	Name string `json:"name"` // relative to the directory of the migrations
	Text string `json:"text"`
}

// splitSteps splits a script into the parts that must be sent separately: a statement, a transaction block, or a series
// of SET statements. Comments stay with the statement that follows.
func splitSteps(script string) (steps []string) {
	inBlock, wasSetting := false, false
	for _, p := range splitQuery(script) {
		continues := inBlock || isSetting(p.statement) && wasSetting || p.isEmpty()

		switch {
		case len(steps) > 0 && p.statement == ";":
			steps[len(steps)-1] += strings.TrimRight(p.before, "\n")
		case len(steps) > 0 && continues:
			steps[len(steps)-1] += p.before + p.statement
		case !p.isEmpty():
			steps = append(steps, strings.TrimSpace(p.before+p.statement))
		}

		wasSetting = isSetting(p.statement)
		if control := lexer.TransactionControl(p.statement); control == lexer.Begins || control == lexer.Ends {
			inBlock = control == lexer.Begins
		}
	}
	return steps
}

func isSetting(statement string) bool {
	outline := lexer.Outline(statement)
	return strings.HasPrefix(outline, "set ") || strings.HasPrefix(outline, "reset ")
}

var lastNumber = regexp.MustCompile(`^[Vv]?(.*?)(\d+)$`)

// newVersions returns a function that yields up to count versions after the last one. It counts up the last number,
// and keeps its width.
func (p *Plan) newVersions(count int) func() string {
	match := lastNumber.FindStringSubmatch(p.lastVersion)
	width := len(match[2])
	number, _ := new(big.Int).SetString(match[2], 10)

	// If the tool sorts names as text, 10 would precede 9, so the new versions get further digits instead.
	if highest := new(big.Int).Add(number, big.NewInt(int64(count))); p.tool.hasTextKeys && len(highest.String()) > width {
		number.Add(number, big.NewInt(1))
		number.Mul(number, big.NewInt(1000))
	}
	return func() string {
		number.Add(number, big.NewInt(1))
		return fmt.Sprintf("%s%0*d", match[1], width, number)
	}
}
