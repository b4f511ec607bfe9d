package client

// These values appear in the agent's views and metrics. The packages that produce them need cgo, so a test compares them.
const (
	captureCopying   = "copying"
	captureStreaming = "streaming"
	roleUnreachable  = "unreachable"
	severityCritical = "critical"

	minUsableSpace = 8 << 20 // with fewer free bytes, the agent's disk counts as full
)

var serverRoles = []string{"primary", "standby", roleUnreachable}
