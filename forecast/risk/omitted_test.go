package risk

import "testing"

//suite:core
func TestOmittedStepMakesTheVerdictUnknown(t *testing.T) {
	t.Parallel()
	const mark = "-- THIS OPERATION CANNOT BE WRITTEN AS SQL\n"
	for sql, want := range map[string]Verdict{
		mark:                          Unknown,
		"BEGIN;\n" + mark + "COMMIT;": Unknown,
		"CREATE SCHEMA a; -- MIGRATION NOW PERFORMS OPERATION THAT CANNOT BE WRITTEN AS SQL:": Unknown,
		"CREATE SCHEMA a; SELECT '" + mark + "'":                                              Safe,
	} {
		script, err := Parse(sql)
		if err != nil {
			t.Fatal(err)
		}
		steps, err := script.Classify(&Catalog{})
		if err != nil {
			t.Fatal(err)
		}
		if got := Assess(steps, &Catalog{}, &Outlook{}, 0)[0].Verdict; got != want {
			t.Errorf("%q: got %s, want %s", sql, got, want)
		}
	}
}
