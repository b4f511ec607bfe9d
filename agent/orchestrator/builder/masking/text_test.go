package masking

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"
)

// key is that of most tests; other is another instance's.
var key, other = Key{1, 2, 3}, Key{3, 2, 1}

// all gives every text that a pattern stands for: 0 for a digit, a for a letter, everything else for itself.
func all(pattern string) []string {
	out := []string{""}
	for _, c := range pattern {
		alphabet := string(c)
		switch c {
		case '0':
			alphabet = "0123456789"
		case 'a':
			alphabet = "abcdefghijklmnopqrstuvwxyz"
		}
		var next []string
		for _, head := range out {
			for _, tail := range alphabet {
				next = append(next, head+string(tail))
			}
		}
		out = next
	}
	return out
}

func TestMaskingIsAPermutation(t *testing.T) {
	t.Parallel()
	p := newPermuter(key)
	for _, pattern := range []string{"0", "a", "00", "aa", "0000", "a-0a", "(00) 0-0", "a@a.org", "00:00",
		"192.168.00.0", "1984-10-00", "DE00 1111 0222 3333 44", "4111 1111 1111 00", "deedbeefbeef000", "é00ß"} {
		values := all(pattern)
		seen := map[string]bool{}
		for _, v := range values {
			masked := string(p.text(nil, []byte(v)))
			if seen[masked] {
				t.Fatalf("%s: two values became %q", pattern, masked)
			}
			seen[masked] = true
		}
		if strings.Trim(pattern, "0a-() ") == "" { // the set has all values of its form
			for _, v := range values {
				if !seen[v] {
					t.Errorf("%s: no value became %q", pattern, v)
				}
			}
		}
	}
}

// samples are texts of all forms.
var samples = []string{"alice", "Alice Smith", "alice.smith+tag@mail.example.co.uk", "+49 (170) 123-4567", "01234",
	"4111 1111 1111 1111",
	"DE89370400440532013000", "GB82 WEST 1234 5698 7654 32", "550e8400-e29b-41d4-a716-446655440000",
	"deadbeef-dead-beef-dead-beefdeadbeef", "d41d8cd98f00b204e9800998ecf8427e", "192.168.1.20", "2001:db8::1",
	"08:00:2b:01:02:03", "1984-02-29", "2024-01-01 10:00:00+02", "2024-01-01T10:00:00.250Z", "08:30", "Ærøskøbing",
	"Владимир Ильич", "王小明", "Ünal Öztürk", "a,b;c", "", "  ", "x ", "naïve café №5", "O'Brien-Łukasz", "😀 ok",
	"𠮷野家", "ＡＢＣ１２３", "नमस्ते", strings.Repeat("a long text about nobody. ", 40), "\xff\xfe broken",
	`{"login": "alice", "n": [1.5e3, -20, true], "at": "2024-01-01", "note": "a\nb \"c\""}`}

func TestTextKeepsLengthFormAndCase(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	values := samples
	for range 1000 {
		var b strings.Builder
		for range random.IntN(24) {
			b.WriteRune([]rune("abcXYZ0189 -.@:'éÉßЖж漢字")[random.IntN(23)])
		}
		values = append(values, b.String())
	}

	p, q := newPermuter(key), newPermuter(other)
	for _, v := range values {
		masked := string(p.text(nil, []byte(v)))
		if len(masked) != len(v) || utf8.RuneCountInString(masked) != utf8.RuneCountInString(v) {
			t.Errorf("%q became %q, want the same length", v, masked)
		}
		if formOf([]byte(masked)) != formOf([]byte(v)) {
			t.Errorf("%q became %q, want the same form", v, masked)
		}
		if classesOf(masked) != classesOf(v) {
			t.Errorf("%q became %q, want the same character classes", v, masked)
		}

		if again := string(newPermuter(key).text(nil, []byte(v))); again != masked {
			t.Errorf("%q became %q and %q, want one result", v, masked, again)
		}
		if lower := string(p.text(nil, []byte(strings.ToLower(v)))); utf8.ValidString(v) && lower != strings.ToLower(masked) {
			t.Errorf("%q became %q, but in lower case %q", v, masked, lower)
		}
		if count([]byte(v)).letters+count([]byte(v)).digits > 9 && (masked == v || masked == string(q.text(nil, []byte(v)))) {
			t.Errorf("%q became %q, want a new value that depends on the key", v, masked)
		}
	}
}

// classesOf writes a text with one character for each class.
func classesOf(v string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsDigit(r):
			return '0'
		case unicode.IsLower(r):
			return 'a'
		case unicode.IsUpper(r):
			return 'A'
		case unicode.IsLetter(r):
			return 'x'
		case unicode.IsMark(r):
			return 'm'
		}
		return r
	}, v)
}

func TestEmbeddedValuesAreMaskedConsistently(t *testing.T) {
	t.Parallel()
	p := newPermuter(key)
	text := func(v string) string { return string(p.text(nil, []byte(v))) }
	for what, pair := range map[string][2]string{
		"name":   {string(p.parts(nil, []byte("Alice  Smith"), ' ')), text("Alice") + "  " + text("Smith")},
		"email":  {text("alice@example.org"), text("alice") + "@" + text("example") + ".org"},
		"number": {text("12345678"), string(p.numeric(nil, []byte("12345678")))},
		"phone":  {strings.NewReplacer(" ", "", "-", "").Replace(text("555 12-34")), text("5551234")},
		"card":   {strings.ReplaceAll(text("4111 1111 1111 1111"), " ", ""), fmt.Sprint(p.integer(4111111111111111))},
		"once a text": {string(p.value(integers, 64, nil, []byte("call alice"))) + string(p.value(days, 64, nil,
			[]byte("in May"))), text("call alice") + text("in May")},
		"char(n)":        {text("bob   "), text("bob") + "   "},
		"digits of text": {string((&Column{method: Digits, family: textual}).element(p, nil, []byte("5551234"))), text("5551234")},
		"array": {string(maskArray(nil, []byte(`{a,"b c",NULL,"null","x\"y"}`), p.text)),
			string(maskArray(nil, []byte(`{`+text("a")+`,"`+text("b c")+`",NULL,"null","x\"y"}`), func(d, v []byte) []byte {
				if s := string(v); s == text("a") || s == text("b c") {
					return append(d, v...)
				}
				return p.text(d, v)
			}))},
		"bounds": {string(maskArray(nil, []byte(`[0:1]={[a,b=}`), p.text)), "[0:1]={" + text("[a") + "," + text("b=") + "}"},
		"document": {string(p.document(nil, []byte(`{"name": "alice", "n": [12, true, null], "a@b.org": "x\ny"}`), nil)),
			`{"name": "` + text("alice") + `", "n": [` + text("12") + `, true, null], "` +
				text("a@b.org") + `": "` + strings.ReplaceAll(text("x\ny"), "\n", `\n`) + `"}`},
		"paths": {string(p.document(nil, []byte(`{"a":{"b":"x1"},"c":"x1","d":[{"e":"x1","f":"x1"}]}`),
			[]string{"a.b", "d.e"})),
			`{"a":{"b":"` + text("x1") + `"},"c":"x1","d":[{"e":"` + text("x1") + `","f":"x1"}]}`},
		"keys below a path": {string(p.document(nil, []byte(`{"a":{"alice":{"bob":1}},"alice":2}`), []string{"a"})),
			`{"a":{"` + text("alice") + `":{"` + text("bob") + `":` + string(p.numeric(nil, []byte("1"))) + `}},"alice":2}`},
		"tsvector": {string(p.quoted(nil, []byte(`'alice':1A 'o''neill':2`), '\'')),
			`'` + text("alice") + `':1A '` + text("o''neill") + `':2`},
		"hstore": {string(p.quoted(nil, []byte(`"k"=>"alice", "n"=>NULL`), '"')),
			`"k"=>"` + text("alice") + `", "n"=>NULL`},
	} {
		if pair[0] != pair[1] {
			t.Errorf("%s = %s, want %s", what, pair[0], pair[1])
		}
	}
}

func TestNumbersStayDistinctAndKeepTheirRange(t *testing.T) {
	t.Parallel()
	p := newPermuter(key)
	seen := map[int64]bool{}
	for v := int64(-33000); v <= 33000; v++ {
		masked := p.integer(v)
		small := v >= -32768 && v <= 32767
		if seen[masked] || len(fmt.Sprint(masked)) != len(fmt.Sprint(v)) || small != (masked >= -32768 && masked <= 32767) {
			t.Fatalf("%d became %d, want a distinct number of the same length and type", v, masked)
		}
		seen[masked] = true
	}

	for _, v := range []int64{2147483647, -2147483648, 9223372036854775807, -9223372036854775808} {
		if masked := p.integer(v); len(fmt.Sprint(masked)) != len(fmt.Sprint(v)) || masked>>31>>1 != v>>31>>1 &&
			v>>32 == v>>63 {
			t.Errorf("%d became %d, want the same length and type", v, masked)
		}
	}

	decimals := map[string]bool{}
	for v := range 20000 {
		text := fmt.Sprintf("%d.%02d", v/100, v%100)
		masked := string(p.numeric(nil, []byte(text)))
		if decimals[masked] || len(masked) != len(text) || strings.HasSuffix(masked, "0") != strings.HasSuffix(text, "0") {
			t.Fatalf("%s became %s, want a distinct number of the same length and scale", text, masked)
		}
		decimals[masked] = true
	}

	days := map[int64]bool{}
	for v := int64(-400); v < 800; v++ {
		masked := p.date(v)
		if days[masked] || epoch.AddDate(0, 0, int(v)).Year() != epoch.AddDate(0, 0, int(masked)).Year() {
			t.Fatalf("day %d became %d, want a distinct day of the same year", v, masked)
		}
		days[masked] = true
	}
}

func BenchmarkText(b *testing.B) {
	p := newPermuter(key)
	for _, v := range []string{"alice", "alice@example.org", "Alice Smith", "+49 170 1234567",
		"550e8400-e29b-41d4-a716-446655440000", "Владимир", strings.Repeat("some text ", 50)} {
		b.Run(v[:5], func(b *testing.B) {
			var dst []byte
			for b.Loop() {
				dst = p.text(dst[:0], []byte(v))
			}
		})
	}
	b.Run("integer", func(b *testing.B) {
		for i := 0; b.Loop(); i++ {
			p.integer(int64(i))
		}
	})
}

// FuzzText checks that any text keeps its length and its form.
func FuzzText(f *testing.F) {
	for _, v := range samples {
		f.Add(v)
	}
	f.Add("[\"\xb9\\n\"]") // invalid UTF-8 in a JSON string with an escape
	p := newPermuter(key)
	f.Fuzz(func(t *testing.T, v string) {
		masked := p.maskUncached(nil, []byte(v))
		if len(masked) != len(v) || formOf(masked) != formOf([]byte(v)) {
			t.Errorf("%q became %q, want the same length and form", v, masked)
		}
		maskArray(nil, []byte(v), p.text)
		p.document(nil, []byte(v), nil)
		for _, family := range []family{integers, floats, moments, clocks, networks, blobs, lexemes, pairs, trees} {
			p.value(family, 64, nil, []byte(v))
		}
	})
}
