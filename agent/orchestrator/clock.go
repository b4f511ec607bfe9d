package orchestrator

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"foreshadow/agent/orchestrator/build/masking"
	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/postgres/restore"
	"foreshadow/sql/sqlerr"
)

// The values of the parameter clock.
const (
	clockHorizon     = "horizon"
	clockReal        = "real"
	clockApplication = "application" // the real clock, with rows that are moved back so that the horizon is now
)

const noClockLibrary = "the package datefudge is not installed on the instance's host"

// planClock chooses the clock of an instance. If the horizon's clock is not available, the plan states the reason, or
// the request fails if it asked for that clock explicitly.
func (o *Options) planClock(ctx context.Context, requested string, c *InstanceConfig) error {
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
		gates, err := o.readTimeGates(ctx, c.Source)
		if err != nil {
			return err
		}
		c.Clock = clockApplication
		return c.checkBackdating(gates)
	case !c.hosted():
		c.ClockReason = "the instance's pod offers only SQL"
	case c.Backend == onHost && o.ClockLibrary() == "": // the agent's image has it
		c.ClockReason = noClockLibrary
	default:
		gates, err := o.readTimeGates(ctx, c.Source)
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

func (o *Options) readTimeGates(ctx context.Context, source string) (timeGates, error) {
	_, pre, post, err := o.Schema.SchemaDump(ctx, source)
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
	case c.Backtest != nil || c.planOnly():
		reason = "for backtests and instances without rows"
	case (c.Horizon.Sub(c.PlannedAt) - c.backdating()).Abs() > time.Hour: // allow for daylight saving time
		reason = "unless the horizon is a whole number of days"
	case gates.anyPolicy:
		reason = "with row security, because other times could reveal rows"
	default:
		return nil
	}
	return sqlerr.New(sqlerr.FeatureNotSupported, "clock = application is not available %s", reason).
		WithHint("Omit the parameter.")
}

// backdating returns how far the instance's rows are moved into the past.
func (c *InstanceConfig) backdating() time.Duration {
	if c.Clock != clockApplication {
		return 0
	}
	return c.Horizon.Sub(c.PlannedAt).Round(24 * time.Hour)
}

// timeGates describes objects that use the current time to decide which rows a role sees. With a shifted clock they
// could show rows that the primary still hides, such as embargoed rows. A field is empty if there is no such object.
type timeGates struct {
	policy string // a row security policy
	view   string // a view that is granted to other roles, or a SECURITY DEFINER function that is not a trigger function

	anyPolicy bool // whether or not it reads the clock
}

func findTimeGates(files ...string) (gates timeGates, err error) {
	var entries []restore.Entry
	bodies, granted := map[string]string{}, map[string]bool{}
	for _, path := range files {
		if path == "" {
			continue
		}
		dump, err := os.ReadFile(path)
		if err != nil {
			return gates, err
		}
		entries = append(entries, restore.Entries(string(dump))...)
	}

	for _, e := range entries {
		addBody(bodies, e)
		gates.anyPolicy = gates.anyPolicy || e.Kind == "POLICY"
		if name, ok := strings.CutPrefix(e.Name, "TABLE "); ok && e.Kind == "ACL" {
			granted[strings.Trim(name, `"`)] = true
		}
	}

	for _, e := range entries {
		definer := e.Kind == "FUNCTION" && strings.Contains(e.SQL, " SECURITY DEFINER") &&
			!strings.Contains(e.SQL, " RETURNS trigger") && !strings.Contains(e.SQL, " RETURNS event_trigger")
		if e.Kind == "POLICY" && gates.policy == "" && masking.ReadsClock(e.SQL, bodies) {
			gates.policy = fmt.Sprintf("row security depends on the current time (%s)", e.Title())
		}
		if (definer || e.Kind == "VIEW" && granted[e.Name]) && gates.view == "" && masking.ReadsClock(entryBody(e), bodies) {
			gates.view = fmt.Sprintf("%s may hide rows by the current time; if it does not, ask for clock = horizon", e.Title())
		}
	}
	return gates, nil
}

// checkClock detects time-dependent row security policies. A build with a shifted clock fails if such a policy was
// created after planning.
func (b *build) checkClock(pre string) error {
	gates, err := findTimeGates(pre, b.post)
	if err == nil && b.config.Clock == clockApplication {
		return b.config.checkBackdating(gates)
	}
	if b.timedPolicies = gates.policy != ""; err != nil || !b.timedPolicies || b.config.Clock != clockHorizon {
		return err
	}
	return sqlerr.New(sqlerr.ObjectNotInState, "the instance cannot have the planned clock: %s", gates.policy).
		WithHint("Propose the instance again.")
}

// clockOffset returns the seconds to add to the host's clock so that it shows the horizon now, rounded up.
func clockOffset(c InstanceConfig) int64 {
	if c.Clock != clockHorizon {
		return 0
	}
	return c.Horizon.Unix() - time.Now().Unix()
}

// clockNotice returns the notice for clients of an instance that has the real clock as a fallback, or "".
func clockNotice(ctx context.Context, c *InstanceConfig, running *host.Server) string {
	reason := c.ClockReason
	if running.Spec.ClockOffset != 0 {
		if status, err := running.Status(ctx); err == nil && !status.ShiftedClock {
			reason = noClockLibrary
		}
	}
	if reason == "" {
		return ""
	}
	return fmt.Sprintf("now() returns the real time in this instance, not its horizon %s, because %s",
		c.Horizon.Format(time.DateOnly), reason)
}
