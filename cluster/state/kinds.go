package state

import "strings"

// Kind is a governed statement.
type Kind string

// The governed kinds.
const (
	InitializeModel   Kind = "INITIALIZE PREDICTIVE MODEL"
	AlterModel        Kind = "ALTER PREDICTIVE MODEL"
	ActivateInstances Kind = "ACTIVATE PREDICTIVE INSTANCES"
	CreateInstance    Kind = "CREATE PREDICTIVE INSTANCE"
	AlterInstance     Kind = "ALTER PREDICTIVE INSTANCE"
	DropInstance      Kind = "DROP PREDICTIVE INSTANCE"
	Unfreeze          Kind = "UNFREEZE"
	AddMember         Kind = "ALTER ACCOUNT ADD MEMBER"
	DropMember        Kind = "ALTER ACCOUNT DROP MEMBER"
	ResolveRequest    Kind = "RESOLVE REQUEST"
	AddAgent          Kind = "ALTER CLUSTER ADD AGENT"
	DropAgent         Kind = "ALTER CLUSTER DROP AGENT"
	MoveAgent         Kind = "ALTER CLUSTER ALTER AGENT"
	ResetTime         Kind = "ALTER CLUSTER RESET TIME"
	AddPerson         Kind = "ALTER ACCOUNT ADD MEMBER PERSON" // release 1's AddMember did not require a person
	ResetPassword     Kind = "ALTER ACCOUNT RESET PASSWORD"
	AddKey            Kind = "ALTER ACCOUNT ADD KEY"
	DropKey           Kind = "ALTER ACCOUNT DROP KEY"
	RequireSignatures Kind = "ALTER CLUSTER REQUIRE SIGNATURES"
	WaiveSignatures   Kind = "ALTER CLUSTER REQUIRE NO SIGNATURES"
	CreateSnapshot    Kind = "CREATE SNAPSHOT"
	DropSnapshot      Kind = "DROP SNAPSHOT"
	CreatePolicy      Kind = "CREATE PREDICTIVE POLICY"
	AlterPolicy       Kind = "ALTER PREDICTIVE POLICY"
	DropPolicy        Kind = "DROP PREDICTIVE POLICY"
	ResumePolicy      Kind = "RESUME PREDICTIVE POLICY"
	SwitchOver        Kind = "SWITCH OVER" // to the successor that the target names

	MaskColumn          Kind = "MASK COLUMN"
	UnmaskColumn        Kind = "UNMASK COLUMN"
	GrantTest           Kind = "GRANT TEST"
	RevokeTest          Kind = "REVOKE TEST"
	TestRelease         Kind = "TEST RELEASE" // on an instance that is built for it, like the next two
	TestUpgrade         Kind = "TEST UPGRADE"
	TestSettings        Kind = "TEST SETTINGS"
	CreateSuccessor     Kind = "CREATE PREDICTIVE INSTANCE (successor)"
	DropFormerPrimary   Kind = "DROP PREDICTIVE INSTANCE (former primary)" // which is not recorded as an instance
	Erase               Kind = "ERASE"
	ReconfigureInstance Kind = "ALTER PREDICTIVE INSTANCE SET" // AlterInstance sets only ttl and max_size
	RefreshInstance     Kind = "ALTER PREDICTIVE INSTANCE REFRESH"
	ResetInstance       Kind = "ALTER PREDICTIVE INSTANCE RESET"
)

// Names of the arguments that the state machine reads.
const (
	ArgAccount = "account" // AddMember, DropMember, AddPerson, ResetPassword
	ArgLogin   = "login"   // AddMember, DropMember, AddPerson, ResetPassword
	ArgPerson  = "person"  // AddPerson; AddMember (default: the login)
	ArgRole    = "role"    // AddPerson; AddMember (default: the login's current role)
	ArgRequest = "request" // ResolveRequest
	ArgOutcome = "outcome" // ResolveRequest: executed or failed
	ArgAgent   = "agent"   // AddAgent, DropAgent, MoveAgent
	ArgAddress = "address" // AddAgent, MoveAgent
	ArgBack    = "back"    // ResetTime: milliseconds
	ArgKey     = "key"     // AddKey: the line of a .pub file; DropKey also takes a fingerprint
	ArgKeys    = "keys"    // RequireSignatures: State.KeyList
	ArgRebuild = "rebuild" // ReconfigureInstance: not empty if the instance is built again
	ArgFollow  = "follow"  // CreateInstance, ReconfigureInstance, RefreshInstance: true or false

	// ArgReplaceInstance is not empty in a policy, and in its CreateInstance, if a run replaces the instance of the last one.
	ArgReplaceInstance = "replace_instance"
)

// Explicit activation states of a source.
const (
	active   = "active"
	inactive = "inactive"
)

// kindRule defines the dependencies, preconditions and effect of one kind of request.
type kindRule struct {
	version    int                   // the first version of the state machine that has the kind
	revocation bool                  // an internal kind that one member decides
	stoppable  bool                  // one member can stop its execution
	internal   bool                  // affects only the replicated state; no agent claims it
	signed     bool                  // always needs signed approvals
	locks      keys                  // the objects that no other claimed request may be working on
	base       keys                  // the versions that the request depends on
	object     func(*Request) string // a key to lock and depend on, if the target does not identify the object
	check      func(*data, *Request) *Refusal
	effect     func(*step, *Request) string // returns the receipt of an internal kind
	describe   func(*Request) string        // the text of the proposal's audit entry, if the kind and target do not suffice
	// within checks a request against a policy's envelope. It is nil if policies cannot approve the kind.
	within func(e envelope, policy, r *Request) *Refusal
}

// keys lists functions that derive the key of an object from a request's target.
type keys []func(Target) string

// global returns the key of an object that does not depend on the target.
func global(key string) keys { return keys{func(Target) string { return key }} }

var kinds = map[Kind]kindRule{}

// declareKinds adds the kinds that a version of the state machine introduced.
func declareKinds(version int, rules map[Kind]kindRule) {
	for kind, rule := range rules {
		rule.version = version
		kinds[kind] = rule
	}
}

func init() { // not a literal: the effects refer back to the table
	model, activation, instance := keys{modelKey}, keys{activationKey}, keys{instanceKey}
	snapshot, policy, agents := keys{snapshotKey}, keys{policyKey}, global(agentsKey)
	build := keys{instanceKey, modelKey, activationKey}

	declareKinds(1, map[Kind]kindRule{
		InitializeModel:   {locks: model, base: model, check: checkInitialize, effect: setParams},
		AlterModel:        {locks: model, base: model, check: checkAlterModel, effect: setParams},
		ActivateInstances: {locks: activation, base: activation, check: checkActivate, effect: activate},
		CreateInstance: {stoppable: true, locks: instance, base: build, check: checkCreate,
			effect: createInstance, within: withinInstance},
		AlterInstance:  {locks: instance, base: instance, check: checkInstance, effect: alterInstance},
		DropInstance:   {locks: instance, base: instance, check: checkInstance, effect: dropInstance},
		Unfreeze:       {internal: true, base: global(freezeKey), check: checkUnfreeze, effect: unfreeze},
		AddMember:      {internal: true, check: checkAddMember, effect: addMember},
		DropMember:     {internal: true, check: checkDropMember, effect: dropMember},
		ResolveRequest: {internal: true, check: checkResolve, effect: resolve},
	})

	declareKinds(2, map[Kind]kindRule{
		AddAgent:      {internal: true, base: agents, check: checkAgent, effect: placeAgent},
		DropAgent:     {internal: true, base: agents, check: checkAgent, effect: placeAgent},
		MoveAgent:     {internal: true, base: agents, check: checkAgent, effect: placeAgent},
		ResetTime:     {internal: true, check: checkTime, effect: resetTime},
		AddPerson:     {internal: true, check: checkAddPerson, effect: addPerson},
		ResetPassword: {internal: true, check: checkMember, effect: resetPassword},
		AddKey:        {internal: true, check: checkAddKey, effect: addKey},
		DropKey:       {internal: true, check: checkDropKey, effect: dropKey},
		RequireSignatures: {internal: true, signed: true, base: global(keysKey), check: checkRequireSignatures,
			effect: requireSignatures},
		WaiveSignatures: {internal: true, signed: true, check: checkWaiveSignatures, effect: waiveSignatures},
		CreateSnapshot: {locks: snapshot, base: snapshot, check: checkCreateSnapshot, effect: changeSnapshot,
			within: withinSnapshot},
		DropSnapshot: {locks: snapshot, base: snapshot, check: checkSnapshot, effect: dropSnapshot},
	})

	declareKinds(3, map[Kind]kindRule{
		CreatePolicy: {internal: true, base: policy, check: checkCreatePolicy, effect: setPolicy},
		AlterPolicy:  {internal: true, base: policy, check: checkAlterPolicy, effect: setPolicy},
		DropPolicy:   {internal: true, base: policy, check: checkPolicy, effect: dropPolicy},
		ResumePolicy: {internal: true, base: keys{policyKey, pauseKey}, check: checkResumePolicy, effect: resumePolicy},
		SwitchOver: {locks: keys{primaryKey, instanceKey}, base: keys{instanceKey, primaryKey}, check: checkSwitchOver,
			effect: switchOver},
	})

	masking := kindRule{object: maskingKey, check: checkMasking, effect: setMasking, describe: describeMasking}
	create := kindRule{stoppable: true, locks: instance, base: build, check: checkCreate, effect: createInstance}
	declareKinds(6, map[Kind]kindRule{
		MaskColumn:   masking,
		UnmaskColumn: masking,
		GrantTest:    {object: grantKey, check: noCheck, effect: grantTest, describe: describeGrant},
		RevokeTest: {internal: true, revocation: true, check: checkRevokeTest, effect: revokeTest,
			describe: describeGrant},
		TestRelease:       create,
		TestUpgrade:       create,
		TestSettings:      create,
		CreateSuccessor:   create,
		DropFormerPrimary: {locks: instance, base: instance, check: noCheck, effect: noEffect},
		Erase: {stoppable: true, locks: keys{historyKey}, check: noCheck, effect: noEffect,
			describe: describeErasure},
		ReconfigureInstance: {stoppable: true, locks: instance, base: instance, check: checkReconfigure,
			effect: alterInstance, describe: describeWithArgs},
		RefreshInstance: {stoppable: true, locks: instance, base: build, check: checkRebuild, effect: alterInstance,
			within: withinRefresh},
		ResetInstance: {stoppable: true, locks: instance, base: instance, check: checkInstance, effect: alterInstance},
	})
}

// noCheck is the check of a kind whose preconditions only the agent knows.
func noCheck(*data, *Request) *Refusal { return nil }

// noEffect is the effect of a kind that changes only the agent's own data.
func noEffect(*step, *Request) string { return "" }

// Known reports whether this version supports the kind. Check it before proposing: an unknown kind in the log stops the
// node.
func (k Kind) Known() bool {
	_, ok := kinds[k]
	return ok
}

// Internal reports whether the state machine executes the kind itself, without a target agent.
func (k Kind) Internal() bool { return kinds[k].internal }

// Family returns CreateInstance for every kind that builds a new server, and otherwise k. Policies approve a family.
func (k Kind) Family() Kind {
	if k == TestRelease || k == TestUpgrade || k == TestSettings || k == CreateSuccessor {
		return CreateInstance
	}
	return k
}

// KindOfTest returns the kind of a test of a major version, of settings, or otherwise of a migration.
func KindOfTest(upgrade int, settings map[string]string) Kind {
	switch {
	case upgrade != 0:
		return TestUpgrade
	case len(settings) > 0:
		return TestSettings
	}
	return TestRelease
}

// Keys of base versions. The part before the first slash is the object type.
func modelKey(t Target) string      { return "model/" + t.Agent + "/" + t.Source }
func activationKey(t Target) string { return "activation/" + t.Agent + "/" + t.Source }
func instanceKey(t Target) string   { return "instance/" + t.Agent + "/" + t.Name }
func accountKey(name string) string { return "account/" + name }

// freezeKey is incremented by every FREEZE and UNFREEZE.
const freezeKey = "freeze"

// bases describes each object type of a base version key.
var bases = map[string]string{
	"model": "the predictive model of ", "activation": "the activation of ", "instance": "predictive instance ",
	"account": "the membership of account ", freezeKey: "the freeze",
	agentsKey:  "the list of agents",
	keysKey:    "the registry of keys",
	"snapshot": "snapshot ",
	"policy":   "predictive policy ", "pause": "the pause of predictive policy ",
	"primary": "the primary of agent ",
	"masking": "the masking of ", "grant": "the test privilege of ",
}

func describeBase(key string) string {
	what, rest, _ := strings.Cut(key, "/")
	if words, ok := bases[what]; ok {
		return words + rest
	}
	return key
}
