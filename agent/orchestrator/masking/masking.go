// Package masking replaces personal data before it enters a predictive instance, so that no original value is ever
// written there: not in rows, planner statistics, query texts, workload parameters or the schema. Rules come from MASK
// COLUMN statements and from PostgreSQL Anonymizer labels. Masking preserves equality, inequality, lengths, formats and
// character classes, so keys, joins, check constraints, query plans and sizes remain valid.
//
// To plan an instance, call ReadSchema, ReadLabels, Merge and Make, and Plan.Suggest for the approvers. To build it,
// call New with a fresh key. Then use Masker.Store for rows, Definition for each entry of the schema dump, Mask for
// statistics and Statement for query texts.
//
// The package reads the catalog through its caller and opens no connections. It must not log or return original values.
package masking
