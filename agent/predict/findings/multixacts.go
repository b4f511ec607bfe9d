package findings

import "context"

// maxMembers is the size of the multixact member space while its offsets have 32 bits, which is before PostgreSQL 19.
const maxMembers = 1 << 32

// members estimates the use of the multixact member space, which no view shows.
type members struct {
	subject
	Age, Mean         float64 // the number of multixacts, and their mean size
	Tables, Databases []string
}

// FreezeAge returns an age at which multixacts of the present size use a quarter of the space.
func (m *members) FreezeAge() int { return int(maxMembers / 4 / m.Mean) }

func checkMultixactMembers(ctx context.Context, f *finder) error {
	if f.server.Major >= 19 {
		return nil
	}
	m, err := queryOne[members](ctx, f.db, script("multixacts"))
	if err != nil { // a vacuum may have removed a multixact of the sample meanwhile
		m, err = queryOne[members](ctx, f.db, script("multixacts"))
	}
	if err != nil || m.Age*m.Mean < maxMembers/2 { // from half, autovacuum treats it as an emergency
		return err
	}

	s := publicSubject("multixact_members", "server", Warning)
	s.Limit.Current, s.Limit.Max = min(m.Age*m.Mean, maxMembers), maxMembers
	if s.Share() >= 0.8 {
		s.severity = Critical
	}
	pace, err := measureRate(ctx, f, "SELECT max(mxid_age(datminmxid)) FROM pg_database")
	s.project(f.At, maxMembers-s.Limit.Current, pace*m.Mean)
	f.add("multixact_members", m, s)
	return err
}
