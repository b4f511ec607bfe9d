package report

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/predict"
	"foreshadow/cluster/textfile"
	"foreshadow/forecast"
)

const historyFormat = 1

// History is what a report passes on to the next one.
type History struct {
	Format   int              `json:"format"`
	System   string           `json:"system"` // the server's identifier; empty if it is withheld
	Readings predict.Readings `json:"readings"`
}

// Load reads a report that was written as JSON.
func Load(path string) (*Report, error) {
	text, err := textfile.Read(path)
	if err != nil {
		return nil, err
	}
	var r Report
	if json.Unmarshal(text, &r) != nil || r.Database == "" {
		return nil, fmt.Errorf("%s is not the output of report --format json", path)
	}
	if r.History.Format > historyFormat {
		return nil, fmt.Errorf("%s was written by a newer release", path)
	}
	for _, readings := range r.History.Readings {
		slices.SortFunc(readings, func(a, b forecast.Reading) int { return a.At.Compare(b.At) })
	}
	return &r, nil
}

// startHistory continues the history of the previous report, if there is one.
func (r *Report) startHistory(ctx context.Context, db *conninfo.Reader, o Options) error {
	h := &r.History
	*h = History{Format: historyFormat, Readings: predict.Readings{}}
	err := db.QueryRow(ctx, "SELECT system_identifier::text FROM pg_control_system()").Scan(&h.System)
	if err != nil && !conninfo.Withheld(err) {
		return fmt.Errorf("identify the server: %w", err)
	}
	if o.Previous == nil {
		return nil
	}

	before := o.Previous.History
	switch {
	case o.Previous.Database != r.Database:
		return fmt.Errorf("the previous report describes database %q", o.Previous.Database)
	case before.System != h.System && before.System != "" && h.System != "":
		return errors.New("the previous report describes another server")
	case o.Previous.At.After(r.At):
		return errors.New("the previous report is dated in the future")
	}
	maps.Copy(h.Readings, before.Readings)
	if was := o.Previous.Disk; was.Size > 0 && was.Declared != (o.DiskSize > 0) {
		delete(h.Readings, predict.DiskHistory) // the two methods count different files
	}
	return nil
}
