package capture

import "foreshadow/sql/history"

// Handover proves that a slot created on a promoted server misses nothing for a consumer that has everything up to
// From. The old primary's last commit begins at From, and the new primary committed nothing before To, where the slot
// begins. Both LSNs are without the agent's offset.
type Handover struct {
	SystemID string      `json:"system_id"`
	Timeline int32       `json:"timeline"` // timeline of the promoted server
	From     history.LSN `json:"from"`
	To       history.LSN `json:"to"`
}
