package machine

import "testing"

func TestDivide(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		total, shadow int64 // in MB
		want          Budget
	}{
		{0, 0, Budget{4096, 1024, 2048, 512, 1024}},
		{0, 1024, Budget{4096, 1024, 2048, 512, 1024}},
		{0, 256, Budget{4096, 256, 1536, 640, 1280}},
		{0, 4096, Budget{16384, 4096, 8192, 2048, 4096}},
		{1024, 0, Budget{1024, 256, 768, 256, 256}},
		{8192, 5120, Budget{8192, 5120, 6144, 512, 1024}},
		{1024, 2048, Budget{1024, 2048, 2304, 128, 128}},
	} {
		b := Divide(c.total<<20, c.shadow<<20)
		if got := (Budget{b.Total >> 20, b.Shadow >> 20, b.Process >> 20, b.Heap >> 20, b.Mirror >> 20}); got != c.want {
			t.Errorf("%d MB with %d MB for DuckDB: %+v, want %+v", c.total, c.shadow, got, c.want)
		}
		if b.Threshold() < b.Shadow+b.Heap || b.Threshold() >= b.Process {
			t.Errorf("%+v has the threshold %d", b, b.Threshold())
		}
	}
}

func TestClients(t *testing.T) {
	t.Parallel()
	for budget, want := range map[Budget]int{{}: 200, Divide(0, 0): 200, Divide(2400<<20, 0): 200, Divide(2<<30, 0): 170,
		Divide(1<<30, 0): 42, Divide(1<<30, 2<<30): 20} {
		if got := budget.Clients(); got != want {
			t.Errorf("%+v allows %d clients, want %d", budget, got, want)
		}
	}
}
