package policycopy

import (
	"cmp"
	"slices"
	"sort"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	security "istio.io/api/security/v1beta1"
	"istio.io/api/type/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Difference is a policy of a Service's pods that the Service's waypoint enforces differently.
type Difference struct {
	Service  *mesh.Service
	Original *Policy
	Copy     *Policy // nil if it is missing
	// Wanted is the spec that the copy needs, without targetRefs. It is nil if the copy must be deleted.
	Wanted Spec
}

// Differences compares the generated copies with their originals. A copy without an original is the only policy, so it cannot differ.
func Differences(m *mesh.Mesh) (list []Difference) {
	snap := m.Snapshot
	if !slices.ContainsFunc(snap.Routing, func(r snapshot.Routing) bool { return r.IsWaypoint() }) {
		return nil
	}
	byNamespace := map[string][]*Policy{}
	for _, p := range All(snap) {
		byNamespace[p.Namespace] = append(byNamespace[p.Namespace], p)
	}
	seen := map[string]bool{}
	for _, view := range m.Views {
		for _, svc := range view.Services {
			if !svc.Kubernetes || view.Ambient == nil || seen[svc.Host] {
				continue
			}
			seen[svc.Host] = true
			policies := byNamespace[svc.Namespace]
			if svc.Namespace != view.RootNamespace {
				policies = slices.Concat(policies, byNamespace[view.RootNamespace])
			}
			c := &comparison{snap: snap, view: view, service: svc, policies: policies}
			list = append(list, c.differences()...)
		}
	}
	return list
}

// CopyOf returns the generated copy of a policy for a Service, or nil.
func CopyOf(original *snapshot.Meta, svc *mesh.Service, policies []*Policy) *Policy {
	name := Name(original, svc.Namespace, svc.Name)
	for _, p := range policies {
		suffix, hasName := strings.CutPrefix(p.Name, name)
		if !hasName || p.Kind != original.Kind || !IsGenerated(p.Meta) || !targets(p, svc) {
			continue
		}
		number, _ := strconv.Atoi(suffix) // "-2" follows the name if it was taken
		if suffix == "" || number < 0 {
			return p
		}
	}
	return nil
}

func targets(p *Policy, svc *mesh.Service) bool {
	return p.Namespace == svc.Namespace && slices.ContainsFunc(scope.TargetRefs(p.Spec), func(ref *v1beta1.PolicyTargetReference) bool {
		return ref.GetKind() == "Service" && ref.GetName() == svc.Name
	})
}

// comparison is that of the policies of one Service.
type comparison struct {
	snap     *snapshot.Snapshot
	view     *mesh.View
	service  *mesh.Service
	policies []*Policy // of its namespace and the root namespace

	attached []*Policy       // those that target the Service
	pods     []*snapshot.Pod // in the mesh
}

func (c *comparison) differences() (list []Difference) {
	for _, p := range c.policies {
		if targets(p, c.service) {
			c.attached = append(c.attached, p)
		}
	}
	isGenerated := func(p *Policy) bool { return IsGenerated(p.Meta) }
	waypoint := c.view.ServiceWaypoint(c.service).Waypoint
	hasGeneratedWaypoint := waypoint != nil && IsGenerated(waypoint.Meta)
	hasCopies := slices.ContainsFunc(c.attached, isGenerated)
	if !hasCopies && !hasGeneratedWaypoint {
		return nil
	}
	c.findPods()
	// Users who write policies for the waypoint decide for themselves which policies belong there.
	hasOwnPolicies := slices.ContainsFunc(c.policies, func(p *Policy) bool {
		isWaypoint := func(ref *v1beta1.PolicyTargetReference) bool {
			return waypoint != nil && ref.GetName() == waypoint.Name
		}
		return !isGenerated(p) && (targets(p, c.service) || slices.ContainsFunc(scope.TargetRefs(p.Spec), isWaypoint))
	})
	for _, original := range c.policies {
		if len(c.pods) == 0 || isGenerated(original) || len(scope.TargetRefs(original.Spec)) > 0 || !c.view.Reads(original.Meta) {
			continue
		}
		d := Difference{Service: c.service, Original: original, Copy: CopyOf(original.Meta, c.service, c.attached)}
		d.Wanted = c.wanted(original, d.Copy)
		isMissing := d.Copy == nil && d.Wanted != nil && waypoint != nil && !hasOwnPolicies && c.needsCopy(original, d.Wanted)
		if isMissing || d.Copy != nil && !d.agrees() {
			list = append(list, d)
		}
	}
	return list
}

func (c *comparison) findPods() {
	pods := c.snap.Pods
	first := sort.Search(len(pods), func(i int) bool { return pods[i].Namespace >= c.service.Namespace })
	for i := first; i < len(pods) && pods[i].Namespace == c.service.Namespace; i++ {
		isMeshed := pods[i].Proxy != nil || mesh.IsAmbient(&pods[i])
		if isMeshed && !pods[i].Terminating && snapshot.Selects(c.service.Selector, pods[i].Labels) {
			c.pods = append(c.pods, &pods[i])
		}
	}
}

func (c *comparison) selectedBy(p *Policy) (pods []*snapshot.Pod) {
	for _, pod := range c.pods {
		if mesh.Plain(c.view, pod).Labels.Include(p.Spec.GetSelector().GetMatchLabels()) {
			pods = append(pods, pod)
		}
	}
	return pods
}

// wanted returns the spec that a copy should have, or nil.
func (c *comparison) wanted(original, existing *Policy) Spec {
	selected := c.selectedBy(original)
	if len(selected) == 0 {
		return nil
	}
	spec := Translate(c.snap, original.Spec, TCPPorts(c.service.Spec, selected[0]))
	authorization, isAuthorization := spec.(*security.AuthorizationPolicy)
	if isAuthorization && existing != nil && c.mayBeTrimmed(original, selected) {
		copied, _ := existing.Spec.(*security.AuthorizationPolicy)
		authorization.Rules = append(authorization.Rules, c.httpRules(copied)...)
	}
	if !HasEffect(spec) {
		return nil
	}
	return spec
}

func (c *comparison) httpRules(spec *security.AuthorizationPolicy) []*security.Rule {
	return slices.DeleteFunc(slices.Clone(spec.GetRules()), wds.CanEnforce(c.view))
}

// mayBeTrimmed reports whether a plan may have removed the HTTP rules from an original, so that only the copy has them.
// It does so once no selected workload gets a sidecar, and never for a mesh-wide policy.
func (c *comparison) mayBeTrimmed(original *Policy, selected []*snapshot.Pod) bool {
	authorization, _ := original.Spec.(*security.AuthorizationPolicy)
	return original.Namespace != c.view.RootNamespace && len(c.httpRules(authorization)) == 0 &&
		!slices.ContainsFunc(selected, c.keepsSidecar)
}

func (c *comparison) keepsSidecar(pod *snapshot.Pod) bool {
	template := pod
	if row := c.snap.FindWorkload(inventory.WorkloadOf(pod)); row != nil && row.Template != nil {
		template = row.Template
	}
	namespace := cmp.Or(c.view.Namespaces[pod.Namespace], &snapshot.Namespace{})
	return pod.Proxy != nil && complete.Injects(namespace.Labels, template)
}

// needsCopy is false for a policy that is meant for connections to the pods, which do not pass the waypoint.
func (c *comparison) needsCopy(original *Policy, wanted Spec) bool {
	if len(c.selectedBy(original)) < len(c.pods) || original.IsDryRun() {
		return false
	}
	authorization, isAuthorization := wanted.(*security.AuthorizationPolicy)
	if !isAuthorization {
		return true
	}
	written, _ := original.Spec.(*security.AuthorizationPolicy)
	if len(written.GetRules()) > 0 {
		return slices.ContainsFunc(authorization.GetRules(), c.mayMatchWaypointClient)
	}
	return !slices.ContainsFunc(c.attached, func(p *Policy) bool { // any ALLOW policy denies by default
		other, isOther := p.Spec.(*security.AuthorizationPolicy)
		return isOther && other.GetAction() == security.AuthorizationPolicy_ALLOW && !p.IsDryRun()
	})
}

// mayMatchWaypointClient is false for a rule about the waypoint itself, or about clients that are known to connect directly.
func (c *comparison) mayMatchWaypointClient(rule *security.Rule) bool {
	for _, from := range rule.GetFrom() {
		source := from.GetSource()
		if slices.ContainsFunc(source.GetNotPrincipals(), func(principal string) bool { return isWaypoint(c.snap, principal) }) {
			continue
		}
		if len(source.GetPrincipals()) == 0 || slices.ContainsFunc(source.GetPrincipals(), c.mayUseWaypoint) {
			return true
		}
	}
	return len(rule.GetFrom()) == 0
}

func (c *comparison) mayUseWaypoint(principal string) bool {
	_, path, _ := strings.Cut(principal, "/")
	connectsDirectly := func(p *mesh.Proxy) bool {
		hasIdentity := path == "ns/"+p.Namespace+"/sa/"+cmp.Or(p.Pod.ServiceAccount, "default")
		return hasIdentity && p.Kind == mesh.RouterProxy && !c.view.ServiceWaypoint(c.service).Ingress
	}
	return !isWaypoint(c.snap, principal) && !slices.ContainsFunc(c.view.Proxies, connectsDirectly)
}

func (d *Difference) agrees() bool {
	if d.Wanted == nil {
		return !HasEffect(d.Copy.Spec)
	}
	return d.Original.IsDryRun() == d.Copy.IsDryRun() && proto.Equal(normalized(d.Wanted), normalized(d.Copy.Spec))
}

// normalized removes what does not affect decisions: the target, and the order of rules.
func normalized(spec Spec) Spec {
	spec = withoutTarget(spec)
	if authorization, isAuthorization := spec.(*security.AuthorizationPolicy); isAuthorization {
		slices.SortFunc(authorization.Rules, func(a, b *security.Rule) int { return strings.Compare(a.String(), b.String()) })
	}
	return spec
}
