package lexer

import "strings"

// RepairCycleMarks makes a view definition parsable. PostgreSQL prints the marks of a CYCLE clause as casts (SET c TO
// 'y'::text DEFAULT 'n'::text USING p), but accepts only the form text 'y' there.
func RepairCycleMarks(sql string) string {
	if !strings.Contains(sql, " CYCLE ") {
		return sql
	}
	var out strings.Builder
	tokens, copied, cycle := Scan(sql), 0, false
	for i, t := range tokens {
		cycle = cycle || t.Is("cycle")
		// TO follows SET and a column's name; DEFAULT follows the first mark.
		begins := t.Is("to") && i > 1 && tokens[i-2].Is("set") || t.Is("default")
		if !cycle || !begins || i+3 >= len(tokens) || tokens[i+1].Kind != Literal {
			continue
		}
		mark, end := tokens[i+1], i+2
		for end < len(tokens)-1 && !tokens[end].Is("default") && !tokens[end].Is("using") {
			end++
		}
		if typ, cast := strings.CutPrefix(sql[mark.To:tokens[end].From], "::"); cast && end < len(tokens)-1 {
			out.WriteString(sql[copied:mark.From] + typ + sql[mark.From:mark.To] + " ")
			copied = tokens[end].From
		}
	}
	return out.String() + sql[copied:]
}
