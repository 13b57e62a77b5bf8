package suggest

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Overhead is a cause of at least a tenth of the configuration that the plan leaves or, without a plan, the proposals.
// It is not a proposal: the daily check needs the clients' access logs, and only the owner of a port knows its protocol.
type Overhead struct {
	Kind OverheadKind `json:"kind"`
	// The bytes that it causes, summed over all proxies. A port is assumed to serve HTTP, unless a known client uses another protocol.
	Bytes int64 `json:"bytes"`
	// The configuration that is left, including those bytes.
	LeftBytes int64 `json:"leftBytes"`
	// The Services with such ports, as "namespace/name", largest first.
	Services []string `json:"services,omitempty"`
}

// OverheadKind identifies an Overhead.
type OverheadKind string

// The kinds of overheads.
const (
	LoggedRequests      OverheadKind = "accessLogs"
	UndeclaredProtocols OverheadKind = "undeclaredProtocols"
)

// addOverheads predicts the mesh that is left without each cause.
func (a *advisor) addOverheads(left *audit.Computation) error {
	if err := a.begin("measuring what is left"); err != nil {
		return err
	}
	leftBytes := totalsOf(left).Bytes
	add := func(o Overhead) {
		if o.Bytes > 0 && 10*o.Bytes >= leftBytes {
			o.LeftBytes = leftBytes
			a.report.Overheads = append(a.report.Overheads, o)
		}
	}
	if quiet := withoutAccessLogs(left.Mesh()); quiet != nil { // only listeners have access logs
		add(Overhead{Kind: LoggedRequests, Bytes: audit.ListenerBytesOf(left.Audit) - audit.ListenerBytes(quiet)})
	}
	declared, services := a.withProtocols(left)
	if declared == nil {
		return nil
	}
	smaller, err := audit.Run(declared, audit.Options{Brief: true, Sizes: true})
	if err != nil {
		return err
	}
	add(Overhead{Kind: UndeclaredProtocols, Services: services, Bytes: leftBytes - smaller.Mesh.Totals.Bytes})
	return nil
}

// withoutAccessLogs returns nil if nothing configures access logs.
func withoutAccessLogs(m *mesh.Mesh) *snapshot.Snapshot {
	snap := *m.Snapshot
	hasLogs := slices.ContainsFunc(m.Views, enablesAccessLogs)
	if hasLogs {
		const off = "accessLogFile=null,enableEnvoyAccessLogService=null,defaultProviders.accessLogging=null"
		snap.Overrides = snapshot.Overrides{MeshSettings: []string{off}}.On(snap.Overrides)
	}
	snap.Telemetries = slices.Clone(snap.Telemetries)
	for i := range snap.Telemetries {
		if t := &snap.Telemetries[i]; len(t.Spec.GetAccessLogging()) > 0 {
			hasLogs = true
			t.Spec = t.Spec.DeepCopy()
			t.Spec.AccessLogging = nil
		}
	}
	if !hasLogs {
		return nil
	}
	return &snap
}

// withProtocols declares the protocol of every Service port, and names the edited Services. It returns nil if there are none.
func (a *advisor) withProtocols(left *audit.Computation) (_ *snapshot.Snapshot, names []string) {
	snap := withOwnServices(left.Mesh().Snapshot)
	largest := slices.Clone(left.Audit.Services)
	slices.SortStableFunc(largest, func(x, y result.Service) int { return cmp.Compare(y.Total, x.Total) })
	for i := range largest {
		ref := largest[i].Ref
		written, services := snapshot.Find(snap.Services, inventory.KeyOf(ref)), a.servicesOf(ref)
		isWritten := written != nil && !written.Placeholder()
		if isWritten && len(services) > 0 && a.declareLikelyProtocols(written, services[0]) {
			names = append(names, ref.Namespace+"/"+ref.Name)
		}
	}
	if len(names) == 0 {
		return nil, nil
	}
	return snap, names
}

// declareLikelyProtocols reports whether a Service had a port without a protocol.
func (a *advisor) declareLikelyProtocols(written *snapshot.Config[*corev1.ServiceSpec], svc *mesh.Service) (isEdited bool) {
	for _, port := range svc.Ports {
		i := slices.IndexFunc(written.Spec.Ports, func(sp corev1.ServicePort) bool { return sp.Name == port.Name })
		if i < 0 || !port.Protocol.IsAuto() || svc.ExternalName != "" {
			continue
		}
		protocol := httpProtocol
		if !a.fitsAllClients(svc, port, httpProtocol) {
			protocol = tcpProtocol
		}
		written.Spec = written.Spec.DeepCopy()
		written.Spec.Ports[i].AppProtocol = new(protocol.name)
		isEdited = true
	}
	return isEdited
}
