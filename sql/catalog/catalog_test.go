package catalog

import "testing"

func TestAllDefinitionsUseKnownTypes(t *testing.T) {
	t.Parallel()
	check := func(of string, columns []Column) {
		for _, c := range columns {
			if c.Name == "" || c.OID() == 0 {
				t.Errorf("%s: column %+v, want a name and a known type", of, c)
			}
		}
	}
	for _, r := range Relations {
		check(r.Name, r.Columns)
	}
	for _, f := range Functions {
		check(f.Name, f.Columns)
		for _, p := range f.Params {
			if p.OID() == 0 && p.Type != AnyTime {
				t.Errorf("%s: parameter %+v, want a known type", f.Name, p)
			}
		}
	}
}
