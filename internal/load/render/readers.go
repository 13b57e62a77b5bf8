package render

import (
	"github.com/mesh-audit/mesh-audit/internal/lib/textscan"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// variableSource matches the resources that can supply the path or the values of a controller.
var variableSource = textscan.MustCompile(`ConfigMap|Secret|configMapGenerator|secretGenerator`)

// isNoReader reports whether Options.OnlyReadersOf omits a build: it reads no such file, and cannot lead to a deployer that does.
// A build that fails is kept, because its inputs are not all known.
func (s *step) isNoReader(files map[string][]byte, err error) bool {
	if s.OnlyReadersOf == nil || err != nil || len(s.installations) > 0 {
		return false
	}
	for name, text := range files {
		if controllerGroup.Match(text) || s.hasControllers && variableSource.Match(text) || s.OnlyReadersOf(source.RealPath(name)) {
			return false
		}
	}
	return true
}
