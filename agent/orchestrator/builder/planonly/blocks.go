package planonly

import (
	"math"
	"slices"

	"foreshadow/sql/statement"
)

// estimateBlocks returns roughly how many buffer accesses pg_stat_statements would count for one execution of a query
// plan. It only has to tell apart plans whose work differs severalfold.
func (all tablesByName) estimateBlocks(n statement.Plan) float64 {
	blocks := 0.0
	if t := all.scannedBy(n); t != nil {
		blocks = t.scanBlocks(n)
	}

	outerRows := 1.0
	for _, child := range n.Plans {
		loops := 1.0
		switch {
		case n.Type == "Limit": // it stops when it has enough rows
			loops = min(1, n.Cost/max(child.Cost, 0.01))
		case child.Relationship == "Outer":
			outerRows = child.PlanRows
		case child.Relationship == "SubPlan":
			loops = min(n.PlanRows, n.Cost/max(child.Cost, 0.01))
		case n.Type == "Nested Loop" && child.Type != "Materialize":
			loops = outerRows
		}
		blocks += loops * all.estimateBlocks(child)
	}
	return blocks
}

// scanBlocks returns the buffer accesses of one scan of the table.
func (t *Table) scanBlocks(scan statement.Plan) float64 {
	pages := max(float64(t.Size.Pages), 1)
	lookup := scan
	if scan.Type == "Bitmap Heap Scan" {
		nodes := scan.Nodes()
		lookup = nodes[len(nodes)-1]
	}
	i := slices.IndexFunc(t.Indexes, func(x Index) bool { return x.Name == lookup.Index })
	if i < 0 {
		return pages
	}

	index := &t.Indexes[i]
	rows := lookup.PlanRows
	if lookup.IndexCond == "" {
		rows = index.Size.Rows
	}
	descent := float64(1 + height(index.Size.Pages, t.keyWidth(index)))
	leaves := float64(index.Size.Pages) * rows / max(index.Size.Rows, 1)

	// Like the planner, interpolate between scattered and adjacent rows by the square of the correlation.
	scattered := rows
	if scan.Type == "Bitmap Heap Scan" { // it visits no page twice
		scattered = pages * (1 - math.Exp(-rows/pages))
	}
	adjacent := math.Ceil(pages * rows / max(t.Size.Rows, 1))
	heapBlocks := scattered
	if keys := t.keyColumns(index); len(keys) > 0 && keys[0].Correlation != nil {
		correlation := *keys[0].Correlation
		heapBlocks += correlation * correlation * (adjacent - scattered)
	}
	if scan.Type == "Index Only Scan" {
		heapBlocks *= max(0, 1-float64(t.Size.AllVisible)/pages)
	}
	return descent + leaves + heapBlocks
}
