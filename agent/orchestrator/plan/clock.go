package plan

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"foreshadow/sql/sqlerr"
)

// The values of the parameter clock.
const (
	clockHorizon     = "horizon"
	clockReal        = "real"
	clockApplication = "application" // the real clock, with rows that are moved back so that the horizon is now
)

// NoClockLibrary is the reason for the real clock on a host that cannot shift it.
const NoClockLibrary = "the package datefudge is not installed on the instance's host"

// planClock chooses the clock of an instance. If the horizon's clock is not available, the plan states the reason, or
// the request fails if it asked for that clock explicitly.
func (p *Planner) planClock(ctx context.Context, requested string, c *InstanceConfig) error {
	switch {
	case c.Horizon.IsZero() && requested != "" && requested != clockReal:
		return sqlerr.New(sqlerr.InvalidParameterValue, "clock = %s needs a horizon", requested).
			WithHint("Add AT HORIZON with an interval, such as '90 days'.")
	case c.Horizon.IsZero():
		return nil
	case requested == clockReal:
		c.Clock = clockReal
		return nil
	case requested == clockApplication:
		gates, err := p.readTimeGates(ctx, c.Source)
		if err != nil {
			return err
		}
		c.Clock = clockApplication
		return c.checkBackdating(gates)
	case !c.Hosted():
		c.ClockReason = "the instance's pod offers only SQL"
	case !p.Backend(c.Backend).CanShiftClock():
		c.ClockReason = NoClockLibrary
	default:
		gates, err := p.readTimeGates(ctx, c.Source)
		if err != nil {
			return err
		}
		c.ClockReason = gates.policy
		if requested != clockHorizon { // few views hide rows, so a request may overrule them
			c.ClockReason = cmp.Or(gates.policy, gates.view)
		}
	}

	switch {
	case c.ClockReason == "":
		c.Clock = clockHorizon
	case requested == clockHorizon:
		return sqlerr.New(sqlerr.FeatureNotSupported, "clock = horizon is not available").
			WithDetail("The reason is that %s.", c.ClockReason).WithHint("Omit the parameter, or use clock = real.")
	default:
		c.Clock = clockReal
	}
	return nil
}

func (p *Planner) readTimeGates(ctx context.Context, source string) (timeGates, error) {
	_, pre, post, err := p.Schema.SchemaDump(ctx, source)
	if err != nil {
		return timeGates{}, fmt.Errorf("read row security policies: %w", err)
	}
	return findTimeGates(pre, post)
}

// checkBackdating returns an error if the instance's rows must not be moved in time. Any policy may compare them with a
// fixed date, through a function that records no dependency.
func (c *InstanceConfig) checkBackdating(gates timeGates) error {
	var reason string
	switch {
	case c.Backtest != nil || c.PlanOnly():
		reason = "for backtests and instances without rows"
	case (c.Horizon.Sub(c.PlannedAt) - c.Backdating()).Abs() > time.Hour: // allow for daylight saving time
		reason = "unless the horizon is a whole number of days"
	case gates.anyPolicy:
		reason = "with row security, because other times could reveal rows"
	default:
		return nil
	}
	return sqlerr.New(sqlerr.FeatureNotSupported, "clock = application is not available %s", reason).
		WithHint("Omit the parameter.")
}

// Backdating returns how far the instance's rows are moved into the past.
func (c *InstanceConfig) Backdating() time.Duration {
	if c.Clock != clockApplication {
		return 0
	}
	return c.Horizon.Sub(c.PlannedAt).Round(24 * time.Hour)
}

// CheckClock checks the planned clock against the schema dump of a build, because a time-dependent row security policy
// may have been created after planning. It also reports whether such a policy exists.
func (c *InstanceConfig) CheckClock(pre, post string) (timedPolicies bool, err error) {
	gates, err := findTimeGates(pre, post)
	if err != nil {
		return false, err
	}
	if c.Clock == clockApplication {
		return false, c.checkBackdating(gates)
	}

	if gates.policy != "" && c.Clock == clockHorizon {
		return true, sqlerr.New(sqlerr.ObjectNotInState, "the instance cannot have the planned clock: %s", gates.policy).
			WithHint("Propose the instance again.")
	}
	return gates.policy != "", nil
}

// ClockOffset returns the seconds to add to the host's clock so that it shows the horizon now, rounded up.
func (c *InstanceConfig) ClockOffset() int64 {
	if c.Clock != clockHorizon {
		return 0
	}
	return c.Horizon.Unix() - time.Now().Unix()
}
