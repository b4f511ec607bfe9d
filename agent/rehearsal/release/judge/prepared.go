package judge

import (
	"fmt"

	"foreshadow/agent/rehearsal"
)

// Preparation is what the user has stated about the application's driver.
type Preparation int

// Whether the driver keeps statements prepared on the server.
const (
	MaybePrepared Preparation = iota
	KeptPrepared
	NeverPrepared
)

const (
	cachedPlanError = `fails with "cached plan must not change result type"`
	actionPrepared  = "Restart the application or its pool right after the migration, or make sure that it retries such calls. " +
		"PgBouncer keeps prepared statements through both, so also run RECONNECT on its console."
)

// checkPreparedStatements reports changed result types. The calls of a test cannot show their effect, because its sessions
// are new.
func checkPreparedStatements(j *judgment) (found findings) {
	reshaped := j.covered.reshaped
	if len(reshaped) == 0 {
		return found
	}

	cause := fmt.Sprintf("the result columns of %s change, such as %s", count(len(reshaped), "statement"),
		reshaped[0].query.Subject)
	switch j.Preparation {
	case KeptPrepared:
		found.add(objection(rehearsal.Fail, "the migration breaks prepared statements",
			cause+", so the next call on each connection "+cachedPlanError,
			actionPrepared+" Then test it with prepared_statements = off."))
	case MaybePrepared:
		found.note(warning, "%s. If a driver keeps it prepared, the next call on each connection %s. %s", cause,
			cachedPlanError, actionPrepared)
	case NeverPrepared:
	}
	return found
}
