package build

import (
	"fmt"

	"foreshadow/agent/orchestrator/build/fidelity"
	"foreshadow/agent/orchestrator/build/masking"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/sql/units"
)

// ReportRow is a row of foreshadow.instance_reports. Counts are -1 if they do not apply.
type ReportRow struct {
	Name          string `json:"name"`
	Relation      string `json:"relation"`
	SourceRows    int64  `json:"source_rows"`
	ProjectedRows int64  `json:"projected_rows"`
	ActualRows    int64  `json:"actual_rows"`
	SizeBytes     int64  `json:"size_bytes"`
	CheckName     string `json:"check_name"`
	Result        string `json:"result"`
}

// ReportRows compares a finished instance of the given size with its plan.
func ReportRows(c plan.InstanceConfig, r fidelity.Report, size int64) []ReportRow {
	planned := map[string]int64{}
	for _, g := range c.DataSeed.Growth {
		planned[g.Relation] = g.Bytes
	}
	rows := make([]ReportRow, 0, len(r.Rows)+1)
	for _, s := range r.RulesFirst() {
		row := ReportRow{Name: c.Name, Relation: s.Relation, SourceRows: s.SourceRows, ProjectedRows: s.ProjectedRows,
			ActualRows: s.ActualRows, SizeBytes: s.Bytes, CheckName: s.Check, Result: s.Result}
		// Below 1 MB, page granularity and empty indexes dominate the size.
		if bytes := planned[s.Relation]; s.Check == fidelity.CheckSize && bytes >= 1<<20 {
			row.Result = fmt.Sprintf("%+.0f %% compared with the forecast of %s",
				100*(float64(s.Bytes)/float64(bytes)-1), units.Size(bytes))
		}
		rows = append(rows, row)
	}
	rows = append(rows, maskingRows(c)...)
	return append(rows, ReportRow{Name: c.Name, SourceRows: -1, ProjectedRows: -1, ActualRows: -1, SizeBytes: size,
		CheckName: "instance size",
		Result:    fmt.Sprintf("%s of at most %s", units.Size(size), units.Size(c.StorageCapacity.Max))})
}

func maskingRows(c plan.InstanceConfig) []ReportRow {
	if c.Masking == nil {
		return nil
	}
	line := func(relation, text string) ReportRow {
		return ReportRow{Name: c.Name, Relation: relation, SourceRows: -1, ProjectedRows: -1, ActualRows: -1, SizeBytes: -1,
			CheckName: "masking", Result: text}
	}
	if c.Masking.Mode == masking.Off {
		return []ReportRow{line("", "off: "+c.Masking.Reason)}
	}
	var rows []ReportRow
	for _, t := range c.Masking.Tables {
		for _, column := range t.Columns {
			if column.Using != string(masking.Keep) {
				rows = append(rows, line(t.Relation, fmt.Sprintf("column %s: %s (%s)", column.Name, column.Using, column.From)))
			}
		}
	}
	return rows
}
