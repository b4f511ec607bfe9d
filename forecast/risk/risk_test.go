package risk_test

import (
	"os"
	"strings"
	"testing"

	"foreshadow/forecast/risk"
)

// PostgreSQL 18 uses the keyword for temporal foreign keys.
func TestPeriodParsesAsKeywordAndAsColumn(t *testing.T) {
	t.Parallel()
	for _, sql := range []string{
		"ALTER TABLE a ADD FOREIGN KEY (id, PERIOD during) REFERENCES b (id, PERIOD during)",
		"ALTER TABLE a ADD FOREIGN KEY (id, period) REFERENCES b (id, period) NOT ENFORCED",
		"CREATE TABLE a (id int, PRIMARY KEY (id, period WITHOUT OVERLAPS), period daterange)",
	} {
		if _, err := risk.Parse(sql); err != nil {
			t.Errorf("%s: %v", sql, err)
		}
	}
}

func TestSyntaxOfPostgreSQL18IsAccepted(t *testing.T) {
	t.Parallel()
	for sql, valid := range map[string]bool{
		"CREATE TABLE a (NOT NULL b, b int, c int, CONSTRAINT n NOT /* */ NULL c NO INHERIT)": true,
		"CREATE TABLE a (b int CONSTRAINT n NOT NULL NO INHERIT DEFAULT 1, c int NOT NULL)":   true,
		"CREATE TABLE a PARTITION OF p (NOT NULL b) DEFAULT":                                  true,
		"ALTER TABLE a ADD NOT NULL b NO INHERIT NOT VALID, ADD c int NOT NULL NO INHERIT":    true,
		"UPDATE a SET b = 1 RETURNING WITH (OLD AS o, NEW AS n) o.b, n.*":                     true,
		"ALTER DEFAULT PRIVILEGES GRANT SELECT ON LARGE OBJECTS TO PUBLIC":                    true,
		"CREATE TABLE a (b int, NOT NULL)":                                                    false,
		"CREATE TABLE a (b int, NOT NULL NO INHERIT)":                                         false,
		"UPDATE a SET b = 1 RETURNING WITH (OLD AS o":                                         false,
	} {
		if _, err := risk.Parse(sql); (err == nil) != valid {
			t.Errorf("Parse(%q) = %v, want valid = %t", sql, err, valid)
		}
	}
}

// FuzzClassify reads any text and classifies it against a catalog in which every name means the same table: it must
// end in steps or an error.
func FuzzClassify(f *testing.F) {
	file, err := os.ReadFile("testdata/ddl.sql")
	if err != nil {
		f.Fatal(err)
	}
	for line := range strings.Lines(string(file)) {
		f.Add(bracket.ReplaceAllString(strings.TrimSpace(line), ""))
	}

	f.Fuzz(func(t *testing.T, sql string) {
		script, err := risk.Parse(sql)
		if err != nil {
			return
		}

		relations, types, functions := script.Names()
		for _, kind := range []string{"r", "p", "i", "v"} {
			table := &risk.Relation{OID: 1, Name: "public.t", Kind: risk.RelationKind(kind),
				Children: []uint32{1}, Parents: []uint32{1},
				Default: 1, Strategy: "r", Key: []int16{1},
				Columns: []risk.Column{{Number: 1, Name: "id", Type: 1}}}
			if kind == "i" {
				table.Table = &risk.Relation{OID: 2, Name: "public.u", Kind: "r"}
			}

			c := &risk.Catalog{Version: 17, Named: map[string]uint32{}, TypeNames: map[string]uint32{},
				Relations: []*risk.Relation{table},
				Types:     []risk.Type{{OID: 1, Name: "int4", Kind: "b"}}, Volatile: functions}
			for _, n := range relations {
				c.Named[n] = 1
			}

			for _, n := range types {
				c.TypeNames[n] = 1
			}
			if _, err := script.Classify(c); err != nil {
				continue
			}
		}
	})
}
