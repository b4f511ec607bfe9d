package servers

import (
	"context"
	"time"

	"foreshadow/agent/orchestrator/registry"
)

// Retire removes the server of an entry that has left the registry, as soon as no test holds it. Its host is removed
// with the last server on it. After a restart of the agent, both are orphans.
func (s *Servers) Retire(ctx context.Context, i *registry.Entry) {
	s.retired.Store(i, true)
	s.RemoveRetired(ctx, i.Config.Name)
}

// RemoveRetired removes the retired servers of an instance that are no longer held, or all if it is being dropped.
func (s *Servers) RemoveRetired(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	_, err := s.Registry.LookupReady(name)
	dropped := err != nil

	for key := range s.retired.Range {
		i, _ := key.(*registry.Entry)
		r := i.Record()
		held := !dropped && s.Registry.AnyRecord(func(other *registry.Record) bool { return other.OwnsServer(r.ServerID()) })
		if r.Config.Name != name || held || !s.retired.CompareAndDelete(i, true) {
			continue
		}

		remove := s.RemoveHost
		if s.hostInUse(r.Config.HostName()) {
			remove = s.RemoveServer
		}
		if err := remove(ctx, i); err != nil {
			s.Log.Warn("could not remove an unused server", "instance", name, "error", err)
		}
	}
}

func (s *Servers) hostInUse(hostName string) bool {
	return s.Registry.AnyRecord(func(r *registry.Record) bool { return r.Config.HostName() == hostName })
}
