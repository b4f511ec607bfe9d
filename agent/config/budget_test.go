package config

import "testing"

func TestBudgetFollowsSystemMemory(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		memory  string
		system  int64
		limited bool
		want    int64
	}{
		{"auto", 64 << 30, false, 4 << 30}, {"auto", 2 << 30, false, 2 << 30}, {"auto", 0, false, 4 << 30},
		{"auto", 8 << 30, true, 8 << 30}, {"16GB", 8 << 30, true, 8 << 30}, {"2GB", 8 << 30, true, 2 << 30},
	} {
		var s Settings
		s.Server.Memory, s.Shadow.Memory = c.memory, "auto"
		if got := s.budgetWithin(c.system, c.limited).Total; got != c.want {
			t.Errorf("%+v: the limit is %d, want %d", c, got, c.want)
		}
	}
}
