package meshtest

import "github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"

// ShareRenderers lets the commands of this process reuse each other's rendering processes, except in a thorough run.
// Call it from TestMain.
func ShareRenderers() (stop func()) {
	if Thorough() {
		return func() {}
	}
	return sandbox.KeepProcesses()
}
