package orchestrator

import (
	"slices"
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

// Only a rebuild for unchanged differences waits longer than maxRetryPause.
const maxRetryPause = 5 * time.Minute

var updateBackoff = pace.Backoff{First: 5 * time.Second, Max: 6 * time.Hour}

// updateSchedule decides when an outdated instance is updated. The zero value is that of a current instance.
type updateSchedule struct {
	outdated      difference.Record
	waitingSince  time.Time
	changedAt     time.Time
	rebuildReason string // why an update in place is impossible, if that is known

	attempts    int // since the instance was last current
	attemptedAt time.Time
	failure     error // of the last attempt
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

	// Only an exact comparison has all related tables.
	isSame := func(a, b difference.Difference) bool { return a.String() == b.String() }
	if !slices.EqualFunc(s.outdated, outdated, isSame) {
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

	pause := updateBackoff.Pause(s.attempts)
	if s.rebuildReason == "" || s.changedAt.After(s.attemptedAt) {
		pause = min(pause, maxRetryPause)
	}
	return s.outdated != nil && settled && now.Sub(s.attemptedAt) >= pause
}

// attempted delays the next attempt. A success counts too, in case the schema has changed again meanwhile.
func (s *updateSchedule) attempted(failure error, now time.Time) {
	s.attempts++
	s.attemptedAt = now
	s.failure = failure
	if failure == nil {
		s.outdated = nil
		s.rebuildReason = ""
	}
}
