package switchover

import (
	"log/slog"
	"testing"
	"time"
)

func TestSwitchingBackAndForthLosesNoWrite(t *testing.T) {
	t.Parallel()
	p := start(t)
	for i := range 2 {
		w := p.write(int64(i) * 1_000_000)
		receipt, err := p.execute()
		if err != nil {
			t.Fatal(err)
		}
		t.Logf("%s; clients waited %s", receipt, w.stop())
		p.wantNoLostWrites(w)
		if got := p.primary.Value(t, "postgres", "SELECT string_agg(slot_name || ' ' || active, ',') FROM pg_replication_slots"); got != "foreshadow_previous true" {
			t.Errorf("slots of the new primary: %s, want an active foreshadow_previous", got)
		}
	}
}

func TestSuccessorTakesThePrimarysAddress(t *testing.T) {
	t.Parallel()
	p := start(t, func(o *Options) { o.Clients = "" })
	p.either = p.primary.DSN("postgres")
	p.switcher.o.DSN = p.either
	for i := range 2 {
		w := p.write(int64(i) * 1_000_000)
		receipt, err := p.execute()
		if err != nil {
			t.Fatal(err)
		}
		p.waitForReplication()
		t.Logf("%s; clients waited %s", receipt, w.stop())
		p.wantNoLostWrites(w)
		if p.primary.DSN("postgres") != p.either {
			t.Errorf("the primary is at %s, want %s", p.primary.DSN("postgres"), p.either)
		}
		if got := p.primary.Value(t, "postgres", "SHOW unix_socket_permissions"); got != "0750" {
			t.Errorf("unix_socket_permissions = %s, want 0750", got)
		}
	}

	w := p.write(1_000_000_000)
	receipt, err := p.killAgent(p.request(nil), "promote")
	if err != nil {
		t.Fatal(err)
	}
	t.Log(receipt)
	p.waitForReplication()
	if _, err := p.killAgent(p.request(nil), "fence"); err == nil {
		t.Error("the successor took over after a kill before the promotion, want a rollback")
	}
	p.waitForReplication()
	w.stop()
	p.wantNoLostWrites(w)
}

// BenchmarkSwitchover reports the longest time for which a client could not write, in four switchovers.
func BenchmarkSwitchover(b *testing.B) {
	p := start(b, func(o *Options) { o.Log = slog.New(slog.DiscardHandler) })
	var longest time.Duration
	for i := range 4 * b.N {
		w := p.write(int64(i) * 1_000_000)
		_, err := p.execute()
		longest = max(longest, w.stop())
		if err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(longest.Seconds(), "s-longest-pause")
}
