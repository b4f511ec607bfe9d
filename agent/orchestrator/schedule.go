package orchestrator

import (
	"reflect"
	"time"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/cluster/pace"
)

// An update waits until the schema has stopped changing, so that the steps of a deployment share it. The quiet time
// before a rebuild is its estimated duration, within limits.
const (
	quietBeforeUpdate     = 2 * time.Second
	minQuietBeforeRebuild = 10 * time.Second
	maxQuietBeforeRebuild = 2 * time.Minute
	maxQuietTimes         = 10 // the longest wait for a schema that keeps changing
)

var updateBackoff = pace.Backoff{First: 5 * time.Second, Max: 5 * time.Minute}

// updateSchedule decides when an outdated instance is updated. The zero value is that of a current instance.
type updateSchedule struct {
	outdated      difference.Record
	waitingSince  time.Time
	changedAt     time.Time
	rebuildReason string // why an update in place is impossible, if that is known

	attempts  int // since the instance was last current
	notBefore time.Time
	failure   error // of the last attempt
}

// observe records the result of a comparison with the primary.
func (s *updateSchedule) observe(outdated difference.Record, now time.Time) {
	if len(outdated) == 0 {
		*s = updateSchedule{}
		return
	}
	if s.outdated == nil {
		s.waitingSince = now
	}
	if !reflect.DeepEqual(s.outdated, outdated) {
		s.outdated = outdated
		s.changedAt = now
	}
}

func (s *updateSchedule) isDue(now time.Time, buildTime time.Duration) bool {
	quiet := quietBeforeUpdate
	if s.rebuildReason != "" {
		quiet = min(max(buildTime, minQuietBeforeRebuild), maxQuietBeforeRebuild)
	}
	settled := now.Sub(s.changedAt) >= quiet || now.Sub(s.waitingSince) >= maxQuietTimes*quiet
	return s.outdated != nil && settled && !now.Before(s.notBefore)
}

// attempted delays the next attempt. A success counts too, in case the schema has changed again meanwhile.
func (s *updateSchedule) attempted(failure error, now time.Time) {
	s.attempts++
	s.notBefore = now.Add(updateBackoff.Pause(s.attempts))
	s.failure = failure
	if failure == nil {
		s.outdated = nil
		s.rebuildReason = ""
	}
}
