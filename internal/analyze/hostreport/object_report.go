package hostreport

import (
	"cmp"
	"slices"
	"strings"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Values of result.Cause.Word.
const (
	wordMerged     = "merged"
	wordHidesRules = "selector-hides-rules"
)

// ReportObject describes which proxies a rule, route, Gateway, Sidecar or policy configures, and why it does not configure the others.
// The prediction needs the option Costs.
func (r *Reporter) ReportObject(object *snapshot.Meta) *result.HostReport {
	ref := object.Ref()
	out := &result.HostReport{APIVersion: result.APIVersion, Kind: result.KindHostReport, Object: &ref, Objects: []result.Ref{ref}}
	shares := newShareReader(r.audit, ref)
	r.tabulate(out, func(view *mesh.View) answerer {
		x := r.newObjectExplainer(view, object, shares)
		return func(p *mesh.Proxy, group *result.Group) *answer {
			row := x.rowOf(p, group)
			row.Because.Text = strings.Replace(row.Because.Text, " namespace ("+p.Namespace+")", " namespace", 1)
			if shares.is(row.Because.Object) {
				row.Because.Object = result.Ref{} // the report names it once
			}
			// The text keeps apart the causes that have the same object and field.
			text := strings.TrimSuffix(row.Because.Text, " namespace "+p.Namespace)
			if row.Because.Object.Kind == "Sidecar" {
				text = ""
			}
			out.Deletion = cmp.Or(out.Deletion, x.deletionNote(p, &row))
			return &answer{row, text}
		}
	})
	if out.Selected != nil {
		out.Selected.Object = out.Object
	}
	return out
}

// rowOf reads from the prediction whether the resource configures a group, given its first proxy.
func (x *objectExplainer) rowOf(p *mesh.Proxy, group *result.Group) result.HostGroup {
	row := x.shares.of(group)
	switch {
	case x.shares.is(x.audit.ScopeByID(group.Scope).By) && p.Kind == mesh.SidecarProxy:
		return wholeProxy(group, "the Sidecar defines the proxy's scope, so the size is that of its entire configuration")
	case x.deploys(p):
		return wholeProxy(group, "the proxy belongs to the Gateway, so the size is that of its entire configuration")
	case row.Knows && len(x.routes) > 0:
		row.Because = result.Cause{Text: "its routes apply to the proxy"}
	case row.Knows && row.Because.Text == "":
		row.Because = result.Cause{Text: "the proxy's configuration includes it"}
		if why, isMerged := x.whyMerged(p, group); isMerged {
			row.Because = result.Cause{Object: why.Object, Text: "istiod merges it with another rule for the host"}
		}
	case row.Knows:
	case p.Kind == mesh.ZtunnelProxy && x.setsAmbientMTLS():
		row.Knows, row.Because = true, result.Cause{Text: "it sets the mTLS mode of pods in ambient mode"}
	case x.hasMatchingRemoval(p):
		row.Knows, row.Because = true, result.Cause{Text: "one of its patches removes a part of the proxy's configuration"}
	default:
		row.Because, row.Knows = x.whyMerged(p, group)
		if !row.Knows {
			row.Because = x.whyNotConfigured(p, group)
		}
	}
	return row
}

func wholeProxy(group *result.Group, why string) result.HostGroup {
	return result.HostGroup{Knows: true, Bytes: group.Bytes.Total, Receives: group.Bytes.XDS, Because: result.Cause{Text: why}}
}

// deploys reports whether the resource is the Gateway of a waypoint or of a managed gateway.
func (x *objectExplainer) deploys(p *mesh.Proxy) bool {
	return x.object.Kind == snapshot.GatewayKind && p.Namespace == x.object.Namespace && p.Labels.Get(scope.GatewayNameLabel) == x.object.Name
}

// whyMerged finds a rule that is part of another, which the prediction names only for its own subsets and traffic policy.
func (x *objectExplainer) whyMerged(p *mesh.Proxy, group *result.Group) (why result.Cause, isMerged bool) {
	if p.Kind == mesh.ZtunnelProxy || !x.mayBeMerged {
		return why, false
	}
	for _, svc := range x.services {
		rule := x.scopeOf(p).DestinationRule(svc, p)
		hasObject := rule != nil && slices.ContainsFunc(rule.From, func(m *snapshot.Meta) bool { return x.shares.is(m.Ref()) })
		if hasObject && x.configOf(svc.Host, group).Counts.CDS > 0 {
			return result.Cause{Object: rule.From[0].Ref(), Word: wordMerged, Text: "istiod merges it into another rule, which has its bytes"}, true
		}
	}
	return why, false
}

// setsAmbientMTLS finds a PeerAuthentication that ztunnel receives only as the shared STRICT policy, which has no source.
func (x *objectExplainer) setsAmbientMTLS() bool {
	if x.object.Kind != "PeerAuthentication" || x.view.Ambient == nil {
		return false
	}
	isObject := func(policy *snapshot.Config[*security.PeerAuthentication]) bool { return x.shares.is(policy.Ref()) }
	return slices.ContainsFunc(x.view.Ambient.Pods, func(pod *snapshot.Pod) bool {
		return mesh.IsAmbient(pod) && slices.ContainsFunc(x.view.PeerAuthentications(pod.Namespace, mesh.LabelsOf(pod.Labels)), isObject)
	})
}

// isNamedByWorkloadRecords reports a policy with a selector in ambient mode. Sidecars and gateways can receive those records too.
func (x *objectExplainer) isNamedByWorkloadRecords() bool {
	policy, isPolicy := x.spec.(*security.AuthorizationPolicy)
	return isPolicy && policy.GetSelector() != nil && x.view.Ambient != nil && x.unread == nil
}

// deletionNote implements result.HostReport.Deletion, as far as one row shows it.
func (x *objectExplainer) deletionNote(p *mesh.Proxy, row *result.HostGroup) string {
	kind := x.object.Kind
	switch {
	case row.Because.Word == wordHidesRules:
		return "without it, the other pods in its namespace can use a rule from another namespace"
	case x.isNamedByWorkloadRecords():
		return "the records of the selected workloads name the policy, so every proxy that receives those records changes"
	case !row.Knows:
		return ""
	case row.Because.Word == wordMerged:
		return "a proxy stays the same if the older rule already has the same subsets and a traffic policy"
	case x.deploys(p):
		return "deleting the Gateway also removes its pods and its Service, which other proxies receive"
	case kind == "Sidecar":
		return "a proxy stays the same if the next Sidecar, or the default scope, imports the same hosts"
	case kind == "PeerAuthentication":
		return "a proxy stays the same if it inherits the same mTLS mode, and clients can change because they use automatic mTLS"
	case kind == "Gateway" && len(x.causes.BoundGateways(p)) > 1:
		return "a proxy stays the same if another Gateway has an equivalent server"
	case kind == "Telemetry", kind == "EnvoyFilter":
		return "a proxy stays the same if the resource sets only what the proxy already has"
	}
	return ""
}
