// Package kernel holds system calls that only Linux has. The agent runs only on Linux; the substitutes for other
// systems exist for the client build, and so that editors and analyzers can load the code there.
package kernel
