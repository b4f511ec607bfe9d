package ast

// IsGoverned reports whether a statement creates a request, instead of taking effect immediately.
func IsGoverned(st Statement) bool {
	switch st := st.(type) {
	case InitializeModel, AlterModel, CreateInstance, AlterInstance, DropInstance, Unfreeze, AlterAccount, AlterKey,
		AlterCluster, RequireSignatures, ResolveRequest, GrantTest, MaskColumn, Erase, CreateSnapshot, DropSnapshot,
		CreatePolicy, AlterPolicy, DropPolicy, ResumePolicy, SwitchOver:
		return true
	case ActivateInstances:
		return st.Active
	case TestRelease:
		return st.Horizon != ""
	default:
		return false
	}
}
