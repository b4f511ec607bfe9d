package person

import "testing"

func TestLookalikeNamesAreOnePerson(t *testing.T) {
	t.Parallel()
	for _, same := range [][]string{
		{"Alice", "alice", "ALICE", " alice ", "Ａｌｉｃｅ", "аlice", "al\u200bice", "A1ice", "aIice"},
		{"Alice Smith", "alice.smith", "Alice\u00a0\tSmith", "ALICE_SMITH", "alicesmith"},
		{"José", "Jose\u0301", "jose"}, {"Weiß", "WEISS"}, {"Иван", "иван"}, {"bob", "ΒΟΒ", "B0B"},
		{"Nancy Hume", "Νancy Ηume", "Νancy Ηuмe"}, {"Νίκος", "ΝΙΚΟΣ", "νικοσ"}, {"Max Zoe", "Μax Ζoe"},
		{"Łukasz", "Lukasz"}, {"Søren Bæk", "soren baek"}, {"مُحَمَّد", "محمد"}, {"דָּוִד", "דוד"},
	} {
		for _, name := range same {
			if !Same(same[0], name) {
				t.Errorf("%q and %q are two people: %q, %q, want one", same[0], name, Key(same[0]), Key(name))
			}
		}
	}

	for _, two := range [][2]string{{"Alice", "Alicia"}, {"Alice Smith", "Alice"}, {"Анна", "Иван"}, {"李", "王"},
		{"राम", "रमा"}, {"มานี", "มานู"}, {"Nina", "Vina"}} {
		if Same(two[0], two[1]) {
			t.Errorf("%q and %q are one person, want two", two[0], two[1])
		}
	}
	if Key(" -\u200b. ") != "" {
		t.Error("a name without letters has a key")
	}
}
