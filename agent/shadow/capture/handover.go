package capture

import "foreshadow/sql/history"

// Handover is the proof that a slot which was created on a promoted server misses nothing for those who have everything
// up to From: the last commit of the old primary begins there, and nothing was committed on the new one before To, where
// the slot begins. Both are positions as the servers write them.
type Handover struct {
	SystemID string      `json:"system_id"`
	Timeline int32       `json:"timeline"` // of the promoted server
	From     history.LSN `json:"from"`
	To       history.LSN `json:"to"`
}
