package catalog

import _ "embed"

// ColumnsSQL selects the columns of all relations. It is meant for scripts that users run without the agent.
//
//go:embed columns.sql
var ColumnsSQL string
