package remote

import (
	"context"

	"foreshadow/agent/orchestrator/host"
)

// hostRoutes returns the routes of a request that names no server. The keys here and in serverRoutes are the protocol,
// and must remain when a method is renamed.
func hostRoutes(h host.Host) map[string]route {
	return map[string]route{
		"Servers":        query(h.Servers),
		"Disk":           query(h.Disk),
		"StartedAt":      query(h.StartedAt),
		"FindUpgrade":    query2(h.FindUpgrade),
		"UnknownOptions": query2(h.UnknownOptions),
	}
}

// serverRoutes returns the routes of a request that names a server.
func serverRoutes(c host.Control, step host.StepFunc) map[string]route {
	var path string
	var size int64
	var head []byte
	return map[string]route{
		"Create":     action1(c.Create),
		"EndLoading": action1(c.EndLoading),
		"CopyFrom":   action1(c.CopyFrom),
		"Sync":       action(c.Sync),
		"Restore":    action1(c.Restore),
		"Adopt":      action(c.Adopt),
		"Remove":     action(c.Remove),
		"Upgrade": query1(func(ctx context.Context, u host.Upgrade) (string, error) {
			return c.Upgrade(ctx, u, step)
		}),

		"TakeFiles":   action1(c.TakeFiles),
		"PrepareCopy": action1(c.PrepareCopy),

		"Start":  action1(c.Start),
		"Stop":   action(c.Stop),
		"Kill":   action(c.Kill),
		"Freeze": action1(c.Freeze),
		"Thaw":   action(c.Thaw),

		"Status":     query(c.Status),
		"StartLog":   query(c.StartLog),
		"Checkpoint": query(c.Checkpoint),
		"CPUTimes":   query1(c.CPUTimes),
		"Usage":      query(c.Usage),

		"Size":            query1(c.Size),
		"ReadHead":        query2(c.ReadHead),
		"RemoveRelations": action1(c.RemoveRelations),
		"CreateRelation": action(func(ctx context.Context) error {
			return c.CreateRelation(ctx, path, size, head)
		}, &path, &size, &head),
		"CutWAL": action(func(ctx context.Context) error {
			return c.CutWAL(ctx, path, size)
		}, &path, &size),
	}
}

// A route serves a single request: its JSON array is decoded into the pointers in args, and then call reads them.
//
// The functions below make routes of methods. A query has a result, an action has none, and the digit is the number of
// arguments.
type route struct {
	args []any
	call func(context.Context) (any, error)
}

func query[R any](method func(context.Context) (R, error), args ...any) route {
	return route{args, func(ctx context.Context) (any, error) { return method(ctx) }}
}

func query1[A, R any](method func(context.Context, A) (R, error)) route {
	var a A
	return query(func(ctx context.Context) (R, error) { return method(ctx, a) }, &a)
}

func query2[A, B, R any](method func(context.Context, A, B) (R, error)) route {
	var a A
	var b B
	return query(func(ctx context.Context) (R, error) { return method(ctx, a, b) }, &a, &b)
}

func action(method func(context.Context) error, args ...any) route {
	return route{args, func(ctx context.Context) (any, error) { return nil, method(ctx) }}
}

func action1[A any](method func(context.Context, A) error) route {
	var a A
	return action(func(ctx context.Context) error { return method(ctx, a) }, &a)
}
