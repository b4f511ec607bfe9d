package state

import (
	"maps"
	"slices"
	"unicode/utf8"
)

// These limits are part of the replicated behavior. Changing one requires a new command, not a per-node setting.
const (
	maxOpen        = 50                 // open requests in total
	maxPerProposer = 10                 // open requests of one login
	maxText        = 1 << 20            // bytes of a statement, plan or all arguments
	maxReason      = 4 << 10            // bytes of a reason or receipt; longer ones are truncated
	minTTL         = 1000               // milliseconds
	defaultTTL     = 24 * 3600 * 1000   // milliseconds
	maxTTL         = 30 * 24 * 3600_000 // milliseconds
	opsKept        = 24 * 3600 * 1000   // retention of operation IDs, in milliseconds
)

// Limits that the leader and the executing agent also use.
const (
	LeaseTTL Millis = 60 * 1000        // lease of a claim
	MaxJump  Millis = 24 * 3600 * 1000 // maximum clock advance per entry
)

// Account is one of the two accounts. Epoch increases with every membership change, which makes open requests stale.
type Account struct {
	Name  string `json:"name"`
	Epoch uint64 `json:"epoch"`
}

// Member is a login. Account is empty for reader logins. Person names its owner, and Role its PostgreSQL role.
type Member struct {
	Login    string `json:"login"`
	Account  string `json:"account,omitempty"`
	Person   string `json:"person"`
	Role     string `json:"role,omitempty"`
	Verifier string `json:"verifier,omitempty"` // SCRAM verifier: a secret, never shown in a view
	Until    Millis `json:"until,omitempty"`    // expiry of an initial password, otherwise 0
}

// Model is the replicated part of one source's predictive model.
type Model struct {
	Agent       string            `json:"agent"`
	Source      string            `json:"source"`
	Initialized bool              `json:"initialized"`
	Activation  string            `json:"activation,omitempty"` // "" (never decided), "active", "inactive"
	Params      map[string]string `json:"params,omitempty"`
	Request     uint64            `json:"request,omitempty"` // the request that set the parameters
}

// Instance is the governance record of a predictive instance.
type Instance struct {
	Agent      string `json:"agent"`
	Name       string `json:"name"`
	Source     string `json:"source,omitempty"`
	Exists     bool   `json:"exists"`
	Generation uint64 `json:"generation"`
	Request    uint64 `json:"request,omitempty"`
	Policy     string `json:"policy,omitempty"` // the policy that approved it, if any
	Follow     uint64 `json:"follow,omitempty"` // the request that approved its updates, if any
}

// op stores the outcome of an operation ID, so that a retried command is not applied twice.
type op struct {
	At      Millis  `json:"at"`
	Outcome Outcome `json:"outcome"`
}

// data is the replicated state. Its JSON is the snapshot, which is deterministic because encoding/json sorts string
// keys.
type data struct {
	Format            int                  `json:"format"`
	Index             uint64               `json:"index"` // log index of the last command applied
	Clock             Millis               `json:"clock"`
	Cluster           string               `json:"cluster,omitempty"`
	RequireActivation bool                 `json:"require_activation,omitempty"`
	Frozen            bool                 `json:"frozen,omitempty"`
	FreezeReason      string               `json:"freeze_reason,omitempty"`
	Accounts          []Account            `json:"accounts,omitempty"` // two, sorted by name
	Members           map[string]*Member   `json:"members"`
	Requests          []*Request           `json:"requests,omitempty"` // unarchived requests, in ID order
	Models            map[string]*Model    `json:"models"`
	Instances         map[string]*Instance `json:"instances"`
	Versions          map[string]uint64    `json:"versions"` // base versions; see kinds.go for the keys
	Audit             []AuditEntry         `json:"audit,omitempty"`
	Ops               map[string]op        `json:"ops"`

	// Version 1 rejects the following fields, so they stay empty until an entry of a later version is applied.
	Version     int               `json:"version,omitempty"`
	Recoveries  uint64            `json:"recoveries,omitempty"`
	Recovered   string            `json:"recovered,omitempty"` // audit hash of the last recovery
	Agents      map[string]*Agent `json:"agents,omitempty"`
	Keys        []Key             `json:"keys,omitempty"`
	SignedSince uint64            `json:"signed_since,omitempty"` // log index; 0 if signatures are optional

	Limited  bool                `json:"limited,omitempty"`  // LimitLogins has been applied
	Spent    map[string]spending `json:"spent,omitempty"`    // by login
	Archived *Mark               `json:"archived,omitempty"` // end of the archive; nil if it is empty

	Policies map[string]*policy `json:"policies,omitempty"` // since version 3

	// Since version 6. The values are replaced, never modified.
	Masking   map[string]*maskingDecision `json:"masking,omitempty"`
	Grants    map[string]*TestGrant       `json:"grants,omitempty"`
	Groups    map[string]string           `json:"groups,omitempty"`    // by agent
	Owners    map[string]Ownership        `json:"owners,omitempty"`    // by group
	Transfers map[uint64]transfer         `json:"transfers,omitempty"` // by request

	Exclusions map[string]Exclusions `json:"exclusions,omitempty"` // by group; since version 7

	recent []recentOp // keys of Ops, in time order
}

// put stores a value in one of the maps that stay nil until they are needed.
func put[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[key] = value
}

// State is the state machine. It is not safe for concurrent use.
type State struct{ d data }

// New returns the empty state, before Bootstrap.
func New() *State {
	return &State{d: data{
		Format: 1, Members: map[string]*Member{}, Models: map[string]*Model{}, Instances: map[string]*Instance{},
		Versions: map[string]uint64{}, Ops: map[string]op{},
	}}
}

// Outcome is the replicated result of a command: the affected request, or a refusal.
type Outcome struct {
	Request uint64   `json:"request,omitempty"`
	Refusal *Refusal `json:"refusal,omitempty"`
}

// Result adds information for the local node to an Outcome.
type Result struct {
	Outcome
	Duplicate bool     // the operation ID was known; Outcome is the original one
	Changed   []uint64 // IDs of changed requests, sorted
	Page      *Page    // a new archive page, which the node must store
}

// step is the context for applying one command.
type step struct {
	d       *data
	index   uint64
	changed map[uint64]bool
	page    *Page
}

// Apply applies one encoded command at its log index. Any error is a *Halt, after which the node must stop.
func (s *State) Apply(index uint64, entry []byte) (Result, error) {
	env, err := Decode(entry)
	if err != nil {
		return Result{}, &Halt{Index: index, Reason: err.Error()}
	}
	if index <= s.d.Index {
		return Result{}, &Halt{Index: index, Reason: "the entry was applied before"}
	}
	s.d.Index = index
	if v := VersionOf(env.Command); v > 1 {
		s.d.Version = max(s.d.Version, v)
	}

	x := &step{d: &s.d, index: index, changed: map[uint64]bool{}}
	x.advance(env.Stamp)
	var res Result
	if known, ok := s.d.Ops[env.Op]; ok && env.Op != "" {
		res = Result{Outcome: known.Outcome, Duplicate: true}
	} else {
		res.Outcome = x.run(env.Command)
		if env.Op != "" {
			s.d.remember(env.Op, res.Outcome)
		}
	}
	x.sweepStale()
	x.sweepPolicies()
	res.Page, res.Changed = x.page, slices.Sorted(maps.Keys(x.changed))
	return res, nil
}

func (x *step) run(c Command) Outcome {
	if x.d.Cluster == "" {
		switch c.(type) {
		case *Bootstrap, *Tick:
		default:
			return Outcome{Refusal: refuse(codeNotSetUp, "the cluster has not been set up yet").
				hint("Give the two accounts and their logins in the settings and start the agent.")}
		}
	}
	id, refusal := c.apply(x)
	return Outcome{Request: id, Refusal: refusal}
}

// advance moves the clock forward to the leader's timestamp, by at most MaxJump, and expires requests, leases and
// operation IDs.
func (x *step) advance(stamp Millis) {
	d := x.d
	switch {
	case d.Clock == 0:
		d.Clock = stamp
	case stamp > d.Clock+MaxJump:
		d.Clock += MaxJump
	case stamp > d.Clock:
		d.Clock = stamp
	}
	for _, r := range d.Requests {
		switch {
		case r.Phase.Open() && d.Clock >= r.ExpiresAt:
			x.move(r, Expired, "cluster", "EXPIRE", "it was not begun in time")
		case r.Phase == Executing && d.Clock >= r.Lease:
			x.move(r, Indeterminate, "cluster", "LOSE EXECUTOR", "agent "+r.Target.Agent+" was not heard of any more")
		}
	}
	d.forgetOps()
}

// sweepStale ends each open request if a version that it depends on (Request.Base) has changed. It runs after every
// command, so a stale request is never approved or claimed.
func (x *step) sweepStale() {
	for _, r := range x.d.Requests {
		if !r.Phase.Open() {
			continue
		}
		for _, key := range sortedKeys(r.Base) {
			if x.d.Versions[key] != r.Base[key] {
				x.move(r, Stale, "cluster", "STALE", describeBase(key)+" has changed since it was proposed")
				break
			}
		}
	}
}

// move is the only function that changes a request's phase. It writes the audit entry.
func (x *step) move(r *Request, to Phase, actor, action, detail string) {
	r.Phase = to
	if to != Executing {
		r.Lease = 0
	}
	if to == Pending { // needs manual approval again
		r.Policy = 0
	}
	if to != Pending && to != Approved && to != Executing {
		r.Message = detail
	}
	x.touch(r, actor, action, detail)
}

// touch records a change to a request and writes its audit entry.
func (x *step) touch(r *Request, actor, action, detail string) {
	r.Changes++
	r.ChangedAt = x.d.Clock
	x.changed[r.ID] = true
	x.audit(actor, action, r.ID, detail)
}

// bump increments a base version. Open requests that depend on it become stale at the end of the step.
func (x *step) bump(key string) { x.d.Versions[key]++ }

func (x *step) request(id uint64) (*Request, *Refusal) {
	if id == 0 || id > x.d.proposed() {
		return nil, refuse(codeUndefined, "request %d does not exist", id).
			hint("SELECT * FROM foreshadow.requests lists them.")
	}
	if r := x.d.find(id); r != nil {
		return r, nil
	}
	return nil, refuse(codeNotInState, "request %d has ended", id).
		hint("A request that has ended cannot be changed; propose it again.")
}

func (x *step) member(login string) (*Member, *Refusal) {
	m, ok := x.d.Members[login]
	if !ok {
		return nil, refuse(codePrivilege, "login %q is not enrolled", login)
	}
	return m, nil
}

// decider returns a login that is allowed to make decisions.
func (x *step) decider(login, what string) (*Member, *Refusal) {
	m, refusal := x.member(login)
	if refusal != nil {
		return nil, refusal
	}
	if m.Account == "" {
		return nil, refuse(codePrivilege, "login %q may not %s", login, what).
			hint("Only members of the accounts %s and %s may.", x.d.Accounts[0].Name, x.d.Accounts[1].Name)
	}
	return m, m.checkOwnPassword()
}

func (x *step) deciding(login, what string, id uint64) (*Member, *Request, *Refusal) {
	m, refusal := x.decider(login, what)
	if refusal != nil {
		return nil, nil, refusal
	}
	r, refusal := x.request(id)
	return m, r, refusal
}

// withReason appends the reason that a user gave, if any.
func withReason(text, reason string) string {
	if reason == "" {
		return text
	}
	return text + ": " + truncate(reason)
}

// truncate truncates a text to maxReason bytes.
func truncate(s string) string {
	if len(s) <= maxReason {
		return s
	}
	end := maxReason
	for end > 0 && !utf8.RuneStart(s[end]) {
		end--
	}
	return s[:end]
}
