package charset

import (
	"testing"

	"foreshadow/sql/sqlerr"
)

func TestCharsetsRoundTripAndRejectMissingCharacters(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{"WIN1252": "Grüße, 5 €", "windows-1252": "ü", "latin1": "ü", "iso_8859_5": "мир",
		"KOI8R": "мир", "sjis": "表示 \\", "EUC_KR": "한국", "Big5": "繁體", "GBK": "简体"} {
		c := Find(name)
		if c == nil {
			t.Fatalf("%s is not known", name)
		}
		b, err := c.Encode([]byte(text))
		if err != nil || string(b) == text {
			t.Fatalf("Encode to %s = %q, %v, want converted bytes", name, b, err)
		}
		if back, err := c.Decode(b); err != nil || string(back) != text {
			t.Errorf("%s: %q comes back as %q, %v", name, text, back, err)
		}
	}

	if _, err := Find("LATIN1").Encode([]byte("5 €")); sqlerr.Code(err) != "22P05" {
		t.Errorf("euro sign in LATIN1: error = %v, want SQLSTATE 22P05", err)
	}
	if got := Find("LATIN1").String("5 € für"); got != "5 ? f\xfcr" {
		t.Errorf("String = %q, want LATIN1 with ? for the euro sign", got)
	}
	for _, name := range []string{"UTF8", "SQL_ASCII", "", "nothing"} {
		if Find(name) != nil {
			t.Errorf("Find(%q) returned a conversion, want nil", name)
		}
	}
}
