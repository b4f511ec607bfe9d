package builder

import (
	"strings"
	"testing"

	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/agent/orchestrator/plan"
)

func TestReportComparesTableSizeWithForecast(t *testing.T) {
	t.Parallel()
	var config plan.InstanceConfig
	config.DataSeed.Growth = []plan.TableGrowth{{Relation: "public.orders", Bytes: 10_000_000}}

	for size, want := range map[int64]string{9_990_000: "+0 %", 8_740_000: "-13 %", 12_000_000: "+20 %"} {
		report := fidelity.Report{Rows: []fidelity.Row{{Relation: "public.orders", CheckName: fidelity.CheckSize, SizeBytes: size}}}
		if got := ReportRows(config, report, size)[0].Result; !strings.HasPrefix(got, want) {
			t.Errorf("result for %d bytes = %q, want the prefix %q", size, got, want)
		}
	}
}
