package masking

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"foreshadow/sql/sqlerr"
)

// Mode says which columns are masked.
type Mode string

// The modes.
const (
	Rules  Mode = "rules"  // those with a rule
	Strict Mode = "strict" // also all without a rule that can hold text, or whose name and type indicate personal data
	Off    Mode = "off"    // none; it needs a reason
)

// Options are those of CREATE PREDICTIVE INSTANCE, after the setting instances.masking. An empty mode is Rules.
type Options struct {
	Mode   Mode
	Reason string // why masking is off
}

// Plan says how each column is masked, for those who approve it. It is complete and canonical: the same schema, rules
// and options give the same JSON, so that a plan made again shows whether something has changed since.
type Plan struct {
	Mode   Mode    `json:"mode"`
	Reason string  `json:"reason,omitempty"`
	Tables []Table `json:"tables,omitempty"` // sorted by relation

	ids map[string]ColumnID // of the columns, by their names when the plan was made; not part of the JSON
}

// Table is a table of a plan. Its partitions are masked like it.
type Table struct {
	Relation   string   `json:"relation"`
	Partitions []string `json:"partitions,omitempty"`
	Columns    []Column `json:"columns,omitempty"` // with a decision
	Open       []string `json:"open,omitempty"`    // without one: their values stay as they are

	types map[string]string // of the open columns, for suggestions
}

// Column is the decision for one column. From says where it comes from.
type Column struct {
	Name  string `json:"name"`
	Type  string `json:"type"`
	Limit int    `json:"limit,omitempty"`
	Using string `json:"using"`
	From  string `json:"from"`

	Fields []Column `json:"fields,omitempty"` // of a composite type, whose Type is record

	Domains   []string `json:"-"` // of its type, as schema.name; their defaults and checks are masked like it
	method    Method
	arguments []string
	family    family
	array     bool
}

// compile reads the decision from its texts.
func (c *Column) compile() error {
	c.family, c.array = familyOf(c.Type)
	r, err := ParseRule("MASK COLUMN t.c" + strings.TrimSuffix(" USING "+c.Using, " USING default"))
	c.method, c.arguments = r.Method, r.Arguments
	c.Fields = slices.Clone(c.Fields) // maskers share a plan
	for i := range c.Fields {
		err = cmp.Or(err, c.Fields[i].compile())
	}
	return err
}

// keepsForm reports whether a masked value looks like its original, and no two become one.
func (c *Column) keepsForm() bool {
	return slices.Contains([]Method{Default, Email, Name, Text, Digits, Paths, Except}, c.method)
}

func (c *Column) number() bool {
	return !c.array && (c.family == integers || c.family == numerics || c.family == floats) &&
		(c.keepsForm() || c.method == Noise)
}

// same reports whether equal values of both columns are masked to equal ones.
func (c *Column) same(other *Column) bool {
	return c.keepsForm() && c.method == other.method && c.family == other.family && c.array == other.array &&
		slices.Equal(c.arguments, other.arguments)
}

// JSON is the canonical form.
func (p Plan) JSON() (json.RawMessage, error) { return json.Marshal(p) }

// Make plans the masking of a database. Anything that cannot be masked as asked is refused here, with the column, the
// reason and what to do: nothing of it is left to the build.
func Make(schema Schema, rules []Rule, o Options) (Plan, error) {
	if o.Mode == "" {
		o.Mode = Rules
	}
	switch {
	case !slices.Contains([]Mode{Rules, Strict, Off}, o.Mode):
		return Plan{}, sqlerr.New(sqlerr.InvalidParameterValue, "invalid value for parameter \"masking\": \"%s\"", o.Mode).
			WithHint("Valid values are rules, strict, off.")
	case o.Mode == Off && strings.TrimSpace(o.Reason) == "":
		return Plan{}, sqlerr.New(sqlerr.InvalidParameterValue, "masking cannot be switched off without a reason").
			WithHint("Give reason = '...'; the approvers will see it.")
	case o.Mode == Off:
		return Plan{Mode: Off, Reason: o.Reason}, nil
	}
	if schema.ByDefault {
		o.Mode = Strict
	}
	p := decided(schema, rules, o.Mode)
	if err := p.refusal(); err != nil {
		return Plan{}, err
	}
	return p.plan(), nil
}

// decided returns a planner that has decided on every column and has collected its refusals.
func decided(schema Schema, rules []Rule, mode Mode) *planner {
	p := newPlanner(schema, mode)
	p.apply(rules)
	p.spread()
	p.verify()
	return p
}

// computed is how a generated column is masked: as what it is computed from. No row is written with its values, but the
// planner's statistics and the constants of statements have them.
func (p *planner) computed(r *Relation, info ColumnInfo) Rule {
	for _, t := range parse(info.Expression) {
		c := p.cells[spot{r.Label(), t.Value}]
		if !t.Name() || c == nil || c.decision == nil || c.decision.method == Keep {
			continue
		}
		f, _ := familyOf(info.Type)
		switch method := c.decision.method; {
		case f == harmless:
			return Rule{Method: Keep}
		case f == unknown:
			return Rule{Method: Null}
		case slices.Contains([]Method{Name, Digits, Hash}, method) && slices.Contains(suited[method], f):
			return Rule{Method: method}
		}
		return Rule{}
	}
	return Rule{Method: Keep}
}

// plan collects the decisions. Partitions are listed with their root.
func (p *planner) plan() Plan {
	out := Plan{Mode: p.mode, ids: p.schema.IDs()}
	partitions := map[*Relation][]string{}
	for i := range p.schema.Relations {
		r := &p.schema.Relations[i]
		if root := p.root(r); root != r {
			partitions[root] = append(partitions[root], r.Label())
		}
	}
	for i := range p.schema.Relations {
		r := &p.schema.Relations[i]
		if p.root(r) != r {
			continue
		}
		t := Table{Relation: r.Label(), Partitions: partitions[r], types: map[string]string{}}
		slices.Sort(t.Partitions)
		for _, info := range r.Columns {
			c := p.cells[spot{r.Label(), info.Name}]
			if c.decision == nil && info.Generated {
				p.set(c, p.computed(r, info), "computed from other columns")
			}
			if c.decision == nil {
				t.Open, t.types[info.Name] = append(t.Open, info.Name), info.Type
				continue
			}
			t.Columns = append(t.Columns, *c.decision)
		}
		slices.SortFunc(t.Columns, func(a, b Column) int { return strings.Compare(a.Name, b.Name) })
		slices.Sort(t.Open)
		out.Tables = append(out.Tables, t)
	}
	slices.SortFunc(out.Tables, func(a, b Table) int { return strings.Compare(a.Relation, b.Relation) })
	return out
}
