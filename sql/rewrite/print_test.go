package rewrite

import (
	"slices"
	"strings"
	"testing"
)

// Each form has an operand (@), and can itself be the operand of every other form.
var expressionForms = []string{
	"@", "NOT @", "@ AND b", "b AND @", "@ OR b", "b OR @", "@ = b", "b = @", "- @", "@ + n", "n * @",
	"@ IS TRUE", "@ IS NOT NULL", "@ IS DISTINCT FROM b", "b IS NOT DISTINCT FROM @",
	"@ IS NORMALIZED", "@ IS NFD NORMALIZED", "@ IS DOCUMENT", "@ IS JSON",
	"@ BETWEEN a AND b", "a BETWEEN @ AND b", "a BETWEEN b AND @", "(@, a) OVERLAPS (a, b)",
	"@ IN (a, b)", "a IN (@, b)", "@ = ANY (a)", "a = ANY (@)",
	"@ IN (SELECT b)", "@ NOT IN (SELECT b)", "@ > ALL (SELECT b)", "EXISTS (SELECT WHERE @)", "(SELECT @)",
	"@ LIKE s", "s ILIKE @", "s LIKE 'x' ESCAPE @", "@ SIMILAR TO s", "s SIMILAR TO @", "s SIMILAR TO 'x' ESCAPE @",
	"@::text", `@ COLLATE "C"`, "@ AT TIME ZONE s", "ts AT TIME ZONE @", "@ AT LOCAL",
	"@[1]", "a[@]", "@.f", "(@, n)", "ARRAY[@]", "ARRAY(SELECT @)",
	"f(@)", "nullif(@, b)", "coalesce(@, b)", "greatest(@, b)", "CASE @ WHEN a THEN b END",
	"position(@ IN s)", "position(s IN @)", "substring(@ FROM 1)", "extract(year FROM @)",
}

// These clauses accept some expressions only in parentheses.
var statementForms = []string{
	"ALTER TABLE t ADD c int DEFAULT @ NOT NULL",
	"CREATE INDEX ON t (@)",
	"CREATE TABLE t () PARTITION BY LIST (@)",
	"SELECT a ORDER BY a FETCH FIRST @ ROWS WITH TIES",
}

func TestPrintingKeepsNecessaryParentheses(t *testing.T) {
	t.Parallel()
	statements := slices.Clone(statementForms)
	for _, form := range expressionForms {
		statements = append(statements, "SELECT "+form)
	}

	for _, outer := range statements {
		for _, inner := range expressionForms {
			operand := "(" + strings.Replace(inner, "@", "(x)", 1) + ")"
			text := strings.Replace(outer, "@", operand, 1)
			statement := parse(text)
			if statement == nil {
				t.Fatalf("%s does not parse", text)
			}
			if _, err := deparseVerified(statement); err != nil {
				t.Errorf("%s: %v", text, err)
			}
		}
	}
}

func TestPrintingKeepsNamesTypesAndCollations(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		`ALTER TABLE t ADD FOREIGN KEY (a, "userId") REFERENCES u ON DELETE SET NULL (a, "userId")`,
		`ALTER TABLE t ADD "order" int REFERENCES u ON DELETE SET DEFAULT ("order")`,
		`ALTER TABLE t ADD CHECK (f("maxLength" => 3, "a""; --" => 4, plain => 5))`,
		`ALTER TABLE t ALTER c TYPE text COLLATE "C" USING c::text, ALTER d TYPE text COLLATE s."de-DE" USING d || 'x'`,
		`ALTER TABLE t ALTER c TYPE text COLLATE "C", ADD d text STORAGE main COLLATE "C"`,
		`ALTER TABLE t ADD c pg_catalog.bpchar, ADD d char, ADD e char(3)`,
		`CREATE INDEX ON t ((c::pg_catalog.bpchar)) WHERE c <> char 'abc' AND d = '{ab}'::pg_catalog.bpchar[]`,
		`SELECT sum(a) OVER "By Day", avg(a) OVER ("By Day" ORDER BY a), count(*) OVER () FROM t WINDOW "By Day" AS ()`,
		`SELECT json_arrayagg(a) OVER "a""; --" FROM t WINDOW "order" AS (PARTITION BY b), "a""; --" AS ("order")`,
	} {
		statement := parse(text)
		if statement == nil {
			t.Fatalf("%s does not parse", text)
		}
		if _, err := deparseVerified(statement); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
}
