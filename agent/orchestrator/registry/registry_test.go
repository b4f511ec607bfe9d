package registry

import (
	"context"
	"testing"

	"foreshadow/sql/sqlerr"
)

func TestFailedBuildsAndCopiesUseNoSeparateResources(t *testing.T) {
	t.Parallel()
	g := New(t.TempDir(), nil, nil)
	for name, r := range map[string]Record{
		"ready": {State: Ready}, "failed": {State: Failed}, "copy": {State: Ready, Copy: &NamedCopy{}},
	} {
		r.Config.Name = name
		g.instances[name] = g.NewEntry(r, nil)
	}
	if plans := g.Plans(); len(plans) != 1 || plans[0].Name != "ready" {
		t.Errorf("Plans() = %+v, want only the ready instance", plans)
	}
}

func TestBuildAfterCloseIsCanceled(t *testing.T) {
	t.Parallel()
	g := New(t.TempDir(), nil, nil)
	g.Close()
	err := g.BuildOnce(t.Context(), Record{}, func(ctx context.Context, _ *Entry) error { return context.Cause(ctx) })
	if sqlerr.Code(err) != sqlerr.AdminShutdown {
		t.Errorf("BuildOnce() = %v, want SQLSTATE %s", err, sqlerr.AdminShutdown)
	}
}
