package table

import (
	"testing"

	"foreshadow/agent/shadow/change"
)

func TestRelabelQuotesNestedLabelsLikePostgreSQL(t *testing.T) {
	t.Parallel()
	const mood, moods, pair, pairs, domain, span, spans, text = 1, 2, 3, 4, 5, 6, 7, 8
	r := &Relabeling{Texts: map[uint32]map[string]string{mood: {"hapy": "happy", "sad": "very sad", `a"b`: "c",
		"null": "NULL"}}, Made: map[uint32]change.ContainerType{
		moods: {Kind: 'a', Of: []uint32{mood}}, pair: {Kind: 'c', Of: []uint32{text, mood, moods}},
		pairs: {Kind: 'a', Of: []uint32{pair}}, domain: {Kind: 'd', Of: []uint32{mood}},
		span: {Kind: 'r', Of: []uint32{mood}}, spans: {Kind: 'm', Of: []uint32{span}}}}
	for _, c := range []struct {
		typ        uint32
		text, want string
	}{
		{mood, "hapy", "happy"}, {mood, "calm", "calm"}, {text, "hapy", "hapy"}, {domain, "sad", "very sad"},
		{moods, "{hapy,calm,NULL}", "{happy,calm,NULL}"},
		{moods, `{{sad,"a\"b"},{"null",hapy}}`, `{{"very sad",c},{"NULL",happy}}`},
		{moods, "[2:3]={hapy,sad}", `[2:3]={happy,"very sad"}`}, {moods, "{}", "{}"},
		{pair, "(hapy,hapy,)", "(hapy,happy,)"}, {pair, `("a,""b""",sad,"{hapy,sad}")`,
			`("a,""b""","very sad","{happy,""very sad""}")`}, {pair, `(,"a""b",{hapy})`, "(,c,{happy})"},
		{pairs, `{"(hapy,hapy,)","(x,calm,)"}`, `{"(hapy,happy,)","(x,calm,)"}`},
		{pairs, `{"(a,sad,\"{hapy,sad}\")"}`, `{"(a,\"very sad\",\"{happy,\"\"very sad\"\"}\")"}`},
		{span, "[hapy,sad)", `[happy,"very sad")`}, {span, "(,hapy]", "(,happy]"}, {span, "empty", "empty"},
		{spans, "{[hapy,hapy],(sad,)}", `{[happy,happy],("very sad",)}`},
	} {
		if got := r.Value(c.typ, c.text); got != c.want {
			t.Errorf("%d %s: %s, want %s", c.typ, c.text, got, c.want)
		}
	}
}

func TestRelabelFollowsChangedAttributes(t *testing.T) {
	t.Parallel()
	const mood, address, addresses, person, text = 1, 2, 3, 4, 5
	r := &Relabeling{Texts: map[uint32]map[string]string{mood: {"hapy": "happy"}}, Made: map[uint32]change.ContainerType{
		address:   {Kind: 'c', Of: []uint32{mood, text, text}, Atts: []int16{3, 1, 4}},
		addresses: {Kind: 'a', Of: []uint32{address}}, person: {Kind: 'c', Of: []uint32{text, address},
			Atts: []int16{1, 2}}},
		Was: map[uint32]change.ContainerType{address: {Kind: 'c', Of: []uint32{text, text, mood}, Atts: []int16{1, 2, 3}}}}
	for _, c := range []struct {
		typ        uint32
		text, want string
	}{
		{address, "(a,1,hapy)", "(happy,a,)"}, {address, `("x, ""y""",,)`, `(,"x, ""y""",)`},
		{address, "(a,b)", "(a,b)"}, {address, "(,,)", "(,,)"},
		{addresses, `{"(a,1,hapy)",NULL}`, `{"(happy,a,)",NULL}`}, {person, `(bob,"(a,1,hapy)")`, `(bob,"(happy,a,)")`},
	} {
		if got := r.Value(c.typ, c.text); got != c.want {
			t.Errorf("%d %s: %s, want %s", c.typ, c.text, got, c.want)
		}
	}
}
