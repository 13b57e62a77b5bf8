// Package supervisor turns a copy of this program into the parent of a command, on Linux. A process can leave its group and
// its session, but not its ancestors. The supervisor adopts the command's orphans, and signals nothing but its own children.
// It stops them when its standard input closes.
//
// The package imports neither fmt nor strings, so that Go initializes it before the large libraries, which the supervisor skips.
package supervisor

const (
	// Name is the first argument of a supervisor. The path of the command and all of its arguments follow.
	Name = "mesh-audit-supervisor"
	// Succeeded is what the supervisor writes to file descriptor 3 for a command that succeeds. Any other text is an error.
	Succeeded = "0"
)
