package markdown

import (
	"strings"
	"testing"
)

// ticks lets the expected texts be raw strings.
var ticks = strings.NewReplacer("´", "`")

func TestTextHasNoLinksOrMarkup(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`relation "https://a.invalid/b_c" is missing`: `relation ´"https://a.invalid/b_c"´ is missing`,
		"WWW.a.invalid\nftp://b":                      `´WWW.a.invalid´ ´ftp://b´`,
		"ann@a.invalid @team/a mailto:a@b.invalid":    `´ann@a.invalid´ ´@team/a´ ´mailto:a@b.invalid´`,
		"#12 a/b#3 GH-4 :shipit:":                     `´#12´ ´a/b#3´ ´GH-4´ ´:shipit:´`,
		`!1 %v2 %"a b" ~bug &3 $4`:                    `\!1 \%v2 \%"a b" \~bug \&3 \$4`,
		"![a](b) <img src=c> # d":                     `!\[a\](b) \<img src=c\> \# d`,
		"´http://a´@b|www.c\\|":                       `\´´http://a´\´´@b´\|´www.c\´\|`,
		"5% at 12:30:45, a::b::c != d":                "5% at 12:30:45, a::b::c != d",
	} {
		if got := Text(ticks.Replace(text)); got != ticks.Replace(want) {
			t.Errorf("Text(%q) = %s, want %s", text, got, want)
		}
	}
}

func TestCodeCannotBeEndedByItsText(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		format     func(string) string
		text, want string
	}{
		{Code, "a|b\n@c", "´a|b @c´"},
		{Code, "a´ @c", `a\´ ´@c´`},
		{CellCode, "a|b", `´a\|b´`},
		{CellCode, `a\| www.b`, `a\\\| ´www.b´`},
		{CellCode, " ", ""},
		{SQLBlock, "a\n´´´\n@b", "´´´´sql\na\n´´´\n@b\n´´´´"},
	} {
		if got := c.format(ticks.Replace(c.text)); got != ticks.Replace(c.want) {
			t.Errorf("%q gives %s, want %s", c.text, got, c.want)
		}
	}
}
