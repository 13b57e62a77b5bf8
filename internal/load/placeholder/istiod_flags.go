package placeholder

import (
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/istiodenv"
)

// identifiesIstiod reports whether only istiod is known to read an environment variable.
func identifiesIstiod(name string) bool {
	const lastUnsupported = 23 // gateways also read some older variables, such as JWT_POLICY
	variable := istiodenv.Lookup(name)
	isCurrent := istiodenv.IsListed(name) && !variable.IsRetired(lastUnsupported)
	return isCurrent && variable.Effect != istiodenv.None && !variable.IsShared
}

// mayAffectTraffic is false for the variables of istiod that are known to change the outcome of no request.
func mayAffectTraffic(version mesh.Version, name string) bool {
	variable := istiodenv.Lookup(name)
	return variable.Effect != istiodenv.None && variable.Effect != istiodenv.Tuning && !variable.IsRetired(version.Minor)
}
