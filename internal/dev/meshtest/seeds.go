package meshtest

import "os"

// Thorough reports whether MESH_AUDIT_TEST_THOROUGH is set, as it is in .ci/run --long.
// Call it from a test: go test's cache ignores the variables that package initializers read.
func Thorough() bool { return os.Getenv("MESH_AUDIT_TEST_THOROUGH") != "" }

// Seeds returns the number of random cases for a slow property test. The quick cases are the first of the thorough ones.
func Seeds(quick, thorough uint64) uint64 {
	if Thorough() {
		return thorough
	}
	return quick
}
