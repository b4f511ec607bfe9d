package risk

import (
	"slices"
	"testing"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/sqlerr"
)

//suite:core
func TestTablesAreFoundInDynamicSQL(t *testing.T) {
	t.Parallel()
	for _, constant := range []string{`'UPDATE t SET a = ''x'''`, `E'UPDATE t SET a = 1'`, `$$UPDATE t SET a = 1$$`,
		`$x$UPDATE t SET a = $y$$y$ $x$`, "'UPDATE '\n't SET a = 1'"} {
		script, err := Parse("DO $body$ BEGIN EXECUTE " + constant + "; END $body$")
		if err != nil {
			t.Fatal(err)
		}
		if names := script.namesInCode(); !slices.Contains(names, `"t"`) {
			t.Errorf("names in %s = %q, want t among them", constant, names)
		}
	}
}

// TestCopyDataIsNotACommand refuses an unsupported psql command only outside the data of COPY.
func TestCopyDataIsNotACommand(t *testing.T) {
	t.Parallel()
	const data = "\\copy\t1\n"
	const sql = "COPY t FROM STDIN;\n" + data + "\\.\n"
	script, err := Parse(sql)
	if err != nil {
		t.Fatal(err)
	}
	if got := script.statements[0].data; got != data {
		t.Errorf("data %q, want %q", got, data)
	}
	if _, err := Parse(sql + "\\copy t FROM file\n"); sqlerr.Code(err) != sqlerr.FeatureNotSupported {
		t.Errorf("a command after the data: %v, want SQLSTATE 0A000", err)
	}
}

// The constraint has the form in which the server prints it.
func TestCheckConstraintProvesNegativePartitionBound(t *testing.T) {
	t.Parallel()
	columns := []Column{{Number: 1, Name: "a"}}
	parent := &Relation{Columns: columns, Strategy: "r", Key: []int16{1}}
	child := &Relation{Columns: columns, Constraints: []Constraint{{Type: "c", Valid: true,
		Check: "((a IS NOT NULL) AND (a >= '-5'::integer) AND (a < 0))"}}}
	for lower, want := range map[string]bool{"-5": true, "-(5)": true, "-5.0": true, "'-5'": true, "-4": false,
		"5": false, "-'5'": false} { // an operator is not evaluated, so a scan is expected
		n := pgquery.First("CREATE TABLE c PARTITION OF p FOR VALUES FROM (" + lower + ") TO (0)")
		if got := new(Catalog).proves(child, parent, n.GetCreateStmt().Partbound); got != want {
			t.Errorf("lower bound %s: proven is %t, want %t", lower, got, want)
		}
	}
}
