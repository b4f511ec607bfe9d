package masking

import "testing"

func TestUnmaskRestoresAllButHashes(t *testing.T) {
	t.Parallel()
	values := map[string][]string{
		"text": {"ann", "ann@example.org", "Ann.Smith+shop@mail.example.co.uk", "DE89 3704 0044 0532 0130 00",
			"4111 1111 1111 1111", "+49 170 1234567",
			"Zoë Ångström", "192.168.7.31", "7f3b2c1a-0000-4000-8000-1234567890ab", "order-2026-000123", "a long text with " +
				"many words, 12 numbers and some more until the end"},
		"int4": {"0", "7", "-12", "4711", "2147483647"},
		"int8": {"9007199254740993", "123456789012"},
		"uuid": {"7f3b2c1a-0000-4000-8000-1234567890ab"},
		"date": {"2026-02-28", "1980-12-31"},
	}
	for kind, texts := range values {
		for _, using := range []string{"default", "email", "name", "digits"} {
			if using != "default" && kind != "text" {
				continue
			}
			m, err := New(Plan{Tables: []Table{{Relation: "public.t",
				Columns: []Column{{Name: "c", Type: kind, Using: using}}}}}, key)
			if err != nil {
				t.Fatal(err)
			}
			for _, v := range texts {
				masked := m.Mask("public.t", "c", v)
				if got, ok := m.Unmask("public.t", "c", masked); !ok || got != v {
					t.Errorf("%s using %s: %q became %q, and back %q (%v); want the original",
						kind, using, v, masked, got, ok)
				}
			}
		}
	}

	m, _ := New(Plan{Tables: []Table{{Relation: "public.t", Columns: []Column{{Name: "c", Type: "text", Using: "hash"}}}}},
		key)
	if _, ok := m.Unmask("public.t", "c", m.Mask("public.t", "c", "ann")); ok {
		t.Error("Unmask of a hash succeeded, want a refusal")
	}
}
