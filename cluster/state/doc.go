// Package state is the deterministic state machine of governance: accounts, logins, requests, approvals, claims and the
// audit chain. Every agent applies the same commands in the same order and reaches the same state.
//
// The package must not depend on a clock, randomness, map order, the network or the disk, and imports only the standard
// library and package signature. The leader supplies timestamps, and the proposer supplies nonces.
package state
