package inside

import "time"

// Lease gives the agent access to an instance on any backend. The holder must call Release.
type Lease struct {
	*Server
	Name, Source string    // instance (and database) name; source database
	Horizon      time.Time // zero unless the instance is of a future time
	Load         float64   // factor on the forecast load
	Empty        bool      // plan-only instance without rows
	SocketDir    string    // local servers only
	PID          int       // postmaster; local servers only
	Release      func()
}
