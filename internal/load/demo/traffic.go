package demo

import "github.com/mesh-audit/mesh-audit/audit/demo"

// Traffic returns example traffic data for a demo mesh, as CSV. It fails for a name that is not among Names.
func Traffic(name string) ([]byte, error) { return demo.Files.ReadFile("traffic/" + name + ".csv") }
