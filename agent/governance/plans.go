package governance

import (
	"encoding/json"

	"foreshadow/agent/governance/erasure"
	"foreshadow/agent/governance/evidence"
	"foreshadow/agent/governance/policy"
	"foreshadow/agent/governance/snapshots"
	"foreshadow/agent/orchestrator/builder/masking/rules"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/successor"
	"foreshadow/agent/successor/switchover"
	"foreshadow/cluster/state"
)

// emptyPlan returns a pointer to the struct that requests of a kind store as their plan, or nil for an unknown kind.
func emptyPlan(kind state.Kind) any {
	switch kind {
	case state.CreateInstance, state.TestRelease, state.TestUpgrade, state.TestSettings:
		return new(plan.InstanceConfig)
	case state.AlterInstance, state.ReconfigureInstance, state.RefreshInstance, state.ResetInstance:
		return new(plan.Alteration)
	case state.DropInstance, state.DropFormerPrimary:
		return new(dropPlan)
	case state.CreateSuccessor:
		return new(successor.Config)
	case state.SwitchOver:
		return new(switchover.Plan)
	case state.InitializeModel, state.AlterModel:
		return new(modelPlan)
	case state.ActivateInstances:
		return new(activationPlan)
	case state.MaskColumn, state.UnmaskColumn:
		return new(rules.Plan)
	case state.GrantTest, state.RevokeTest:
		return new(grantPlan)
	case state.CreateSnapshot:
		return new(evidence.Plan)
	case state.DropSnapshot:
		return new(snapshots.DropPlan)
	case state.Erase:
		return new(erasure.Plan)
	case state.CreatePolicy, state.AlterPolicy:
		return new(policy.Definition)
	case state.DropPolicy, state.ResumePolicy:
		return new(policyChangePlan)
	case state.AddMember, state.AddPerson, state.DropMember, state.ResetPassword:
		return new(memberPlan)
	case state.AddKey, state.DropKey:
		return new(keyPlan)
	case state.RequireSignatures, state.WaiveSignatures:
		return new(signaturesPlan)
	case state.AddAgent, state.MoveAgent:
		return new(placementPlan)
	case state.DropAgent:
		return new(dropAgentPlan)
	case state.ResetTime:
		return new(resetTimePlan)
	case state.ResolveRequest:
		return new(resolutionPlan)
	case state.Unfreeze:
		return new(unfreezePlan)
	}
	return nil
}

// A plan's JSON is hashed, and clients read it. The following structs store their keys in alphabetical order. A pointer
// distinguishes an absent key from an empty value.

// dropPlan is the plan of DROP PREDICTIVE INSTANCE.
type dropPlan struct {
	Data string `json:"data,omitempty"` // what becomes of a former primary's files
	Name string `json:"drop"`
	Size int64  `json:"size_bytes"`
}

// modelPlan is the plan of INITIALIZE and ALTER PREDICTIVE MODEL.
type modelPlan struct {
	Before map[string]string `json:"before"`
	Set    map[string]string `json:"set"`
}

// activationPlan is the plan of ACTIVATE PREDICTIVE INSTANCES.
type activationPlan struct {
	Source string `json:"activate"`
}

// grantPlan is the plan of GRANT TEST and REVOKE TEST.
type grantPlan struct {
	Database string  `json:"database"`
	Instance string  `json:"instance"`
	Login    string  `json:"login"`
	May      string  `json:"may"`
	Role     *string `json:"role,omitempty"` // only for GRANT
}

// policyChangePlan is the plan of DROP and RESUME PREDICTIVE POLICY.
type policyChangePlan struct {
	AsApproved json.RawMessage `json:"as_approved"` // the plan of Request
	PausedBy   *string         `json:"paused_by,omitempty"`
	Policy     string          `json:"policy"`
	Reason     *string         `json:"reason,omitempty"` // of the pause
	Request    uint64          `json:"request"`
}

// memberPlan is the plan of a change to an account's members.
type memberPlan struct {
	Account       string `json:"account"`
	Drop          string `json:"drop,omitempty"`           // the login that is dropped
	FirstPassword string `json:"first_password,omitempty"` // who sets it, not the password
	Login         string `json:"login,omitempty"`
	Person        string `json:"person"`
	Role          string `json:"role,omitempty"`
}

// keyPlan is the plan of ALTER ACCOUNT ... KEY.
type keyPlan struct {
	Account     string `json:"account"`
	Fingerprint string `json:"fingerprint"`
	Key         string `json:"key"`
	Login       string `json:"login"`
}

// signaturesPlan is the plan of ALTER CLUSTER REQUIRE [NO] SIGNATURES.
type signaturesPlan struct {
	Keys       []string `json:"keys,omitempty"`
	Signatures string   `json:"signatures"`
}

// placementPlan is the plan of ALTER CLUSTER ADD AGENT and ALTER AGENT.
type placementPlan struct {
	Address string            `json:"address,omitempty"`
	Agent   string            `json:"agent,omitempty"`
	Agents  map[string]string `json:"agents,omitempty"` // addresses by agent, if there are several
}

// dropAgentPlan is the plan of ALTER CLUSTER DROP AGENT.
type dropAgentPlan struct {
	Agent                    string   `json:"agent"`
	Exclusions               string   `json:"exclusions,omitempty"`
	Lost                     []string `json:"lost"`
	LostWithoutObjectStorage []string `json:"lost_without_object_storage,omitempty"`
	Transferred              []string `json:"transferred_to_the_next_owner,omitempty"`
}

// resetTimePlan is the plan of ALTER CLUSTER RESET TIME.
type resetTimePlan struct {
	BackBy string `json:"back_by"`
	Note   string `json:"note"`
}

// resolutionPlan is the plan of RESOLVE REQUEST.
type resolutionPlan struct {
	Outcome   string `json:"as"`
	Hash      string `json:"hash"`
	Note      string `json:"note,omitempty"`
	Request   uint64 `json:"resolve"`
	Statement string `json:"statement"`
	Target    string `json:"target"`
}

// unfreezePlan is the plan of UNFREEZE.
type unfreezePlan struct {
	Reason string `json:"unfreeze"` // of the freeze
}
