package mesh

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Route is the object and the place in it that people wrote a part of a route as. The
// route is the i-th of a section, "http", "tcp" or "tls"; an empty part is all of it.
func (vs *VirtualService) Route(section string, i int, part string) (result.Ref, string) {
	switch origin, other := vs.Origins[i]; {
	case other && vs.MadeOf != nil:
		return origin.Object.Ref(), origin.Field
	case other: // of a delegate
		return origin.Object.Ref(), origin.Field + part
	case section == "http" && vs.places != nil:
		i = vs.places[i]
	}
	return vs.Ref(), fmt.Sprintf("spec.%s[%d]%s", section, i, part)
}

// Destination is Route for the j-th destination of a route.
func (vs *VirtualService) Destination(section string, i, j int) (result.Ref, string) {
	if origin := vs.Origins[i]; j < len(origin.Destinations) {
		return origin.Object.Ref(), origin.Destinations[j]
	}
	return vs.Route(section, i, fmt.Sprintf(".route[%d].destination", j))
}
