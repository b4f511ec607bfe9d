package quote

import "testing"

func TestQuotingEscapesSpecialCharacters(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ got, want string }{
		{Ident("a\"b.c"), `"a""b.c"`},
		{Qualified("a.b", `"`), `"a.b".""""`},
		{IdentIfNeeded("order_2"), `order_2`},
		{IdentIfNeeded("Order"), `"Order"`},
		{IdentIfNeeded("2a"), `"2a"`},
		{IdentIfNeeded("a\n"), "\"a\n\""},
		{IdentIfNeeded(""), `""`},
		{Literal("it's"), `'it''s'`},
		{Literal(`\'`), `E'\\'''`},
		{Standard(`\'`), `'\'''`},
	} {
		if c.got != c.want {
			t.Errorf("got %s, want %s", c.got, c.want)
		}
	}
}

func TestListsAndArraysQuoteEachItem(t *testing.T) {
	t.Parallel()
	for _, c := range [][2]string{
		{List([]string{"a", `b"`}, Ident), `"a", "b"""`},
		{Array([]string{`a\`, `"`, ""}), `{"a\\","\"",""}`},
		{Array([]int{}), `{}`},
	} {
		if c[0] != c[1] {
			t.Errorf("got %s, want %s", c[0], c[1])
		}
	}
}
