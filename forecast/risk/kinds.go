package risk

// RelationKind is a value of pg_class.relkind.
type RelationKind string

const (
	kindTable            RelationKind = "r"
	kindPartitionedTable RelationKind = "p"
	kindView             RelationKind = "v"
	kindMaterializedView RelationKind = "m"
	kindIndex            RelationKind = "i"
	kindPartitionedIndex RelationKind = "I"
	kindSequence         RelationKind = "S"
	kindCompositeType    RelationKind = "c"
)

func (k RelationKind) storesRows() bool { return k == kindTable || k == kindMaterializedView }

func (k RelationKind) isView() bool { return k == kindView || k == kindMaterializedView }

// ConstraintType is a value of pg_constraint.contype.
type ConstraintType string

const (
	checkConstraint      ConstraintType = "c"
	foreignKeyConstraint ConstraintType = "f"
	notNullConstraint    ConstraintType = "n"
	primaryKeyConstraint ConstraintType = "p"
	uniqueConstraint     ConstraintType = "u"
	exclusionConstraint  ConstraintType = "x"
)
