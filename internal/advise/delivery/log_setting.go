package delivery

import (
	"slices"

	telemetryv1 "istio.io/client-go/pkg/apis/telemetry/v1"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// LogSetting returns the change that adds a namespace-wide Telemetry resource to the file of the namespace's Sidecars.
// In a batch, it must follow those Sidecars.
func LogSetting(namespace, name, manifest string) Change {
	id := source.ID{Group: telemetryv1.GroupName, Kind: "Telemetry", Namespace: namespace, Name: name}
	return Change{Object: id, Manifest: manifest, isLogSetting: true}
}

func isTelemetry(id source.ID) bool {
	return id.Kind == "Telemetry" && id.Group == telemetryv1.GroupName
}

// belongsWithSidecars distinguishes a Sidecar and its log setting from the changes of an ambient step.
func (c *Change) belongsWithSidecars() bool { return c.Hosts != nil || c.isLogSetting }

// placeLogSetting returns no placement if the repository already configures the namespace's logs.
func (pl *placer) placeLogSetting(c *Change, suffix string, earlier []*placement) ([]*placement, *Refusal) {
	for _, o := range pl.telemetries[c.namespace()] { // the mesh lacks those that are not deployed yet
		var existing telemetryv1.Telemetry
		err := o.document.Decode(&existing)
		switch {
		case err != nil:
			return nil, c.refuse("%s: invalid Telemetry resource: %v. Fix that first.", o.document.Source, err)
		case len(existing.Spec.GetAccessLogging()) > 0:
			return nil, nil
		case scope.IsNamespaceWide(&existing.Spec):
			return nil, c.refuse("Istio reads only one Telemetry resource without a selector in each namespace. "+
				"Add the accessLogging field that -o yaml prints to %s.", o.document.Source)
		}
	}
	at := slices.IndexFunc(earlier, func(p *placement) bool { return p.existing == nil && p.namespace() == c.namespace() })
	if at < 0 {
		return pl.place(c, suffix)
	}
	return []*placement{{Change: c, follows: earlier[at]}}, nil
}

// followSidecars moves each log setting to the current place of its new Sidecar.
func (pl *placer) followSidecars(placements []*placement) (refusals []Refusal) {
	for _, p := range filter(placements, func(p *placement) bool { return p.follows != nil }) {
		p.deployer = p.follows.deployer
		p.methods = p.follows.methods[:1]
		refusal := pl.checkAccepted(p)
		if refusal != nil {
			refusal.isOfPlace = true
			refusals = append(refusals, *refusal)
		}
	}
	return refusals
}
