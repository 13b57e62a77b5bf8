package change

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/reach"
	"github.com/mesh-audit/mesh-audit/internal/shared/unseen"
)

// Limits for checking intermediate states. Hazards beyond them are reported unverified.
const (
	maxOrderStates  = 8
	maxOrderProxies = 20_000
)

// divisibleKinds are the kinds whose rules can be moved from one object to another.
var divisibleKinds = []string{
	"VirtualService", "DestinationRule", "AuthorizationPolicy", "ServiceEntry", "Gateway", "HTTPRoute", "GRPCRoute", "Sidecar",
	"PeerAuthentication", "RequestAuthentication",
}

// orderSearch looks for regressions in the states between the base and the head mesh.
type orderSearch struct {
	*Analysis
	remaining int
	states    map[string]*finding // the first temporary regression, by the applied inputs
	permanent map[subject]bool    // destinations that also regress in the head mesh
	err       error
}

// findOrder verifies the hazards that references between objects suggest, and adds those that only
// requests reveal.
func (a *Analysis) findOrder(ctx context.Context) error {
	s := &orderSearch{Analysis: a, states: map[string]*finding{}, permanent: map[subject]bool{}}
	if a.diff().Summary.Proxies <= maxOrderProxies {
		s.remaining = maxOrderStates
	}
	for _, f := range a.findings {
		if isRegression(&f.CallChange) {
			s.permanent[f.destination()] = true
		}
	}
	hazards := slices.DeleteFunc(a.diff().Order.Hazards, func(h result.Hazard) bool {
		regression, checked := s.regression(ctx, h.Then)
		return checked && regression == nil
	})
	a.diff().Order = audit.Ordered(a.diff().Inputs, slices.Concat(hazards, s.movedRules(ctx, hazards), renamedPorts(a.edits())))
	a.diff().Order.Unsafe = cmp.Or(a.diff().Order.Unsafe, a.filteredClusterRace())
	if s.err != nil || len(a.diff().Order.Steps) == 0 {
		return s.err
	}
	return a.checkRestartOrder(ctx, a.diff()) // the report would call these steps safe
}

func (f *finding) destination() subject { return subject{host: f.key.host, port: f.key.port} }

// regression returns a request that regresses only while just the given inputs are applied, or nil.
func (s *orderSearch) regression(ctx context.Context, inputs ...string) (first *finding, checked bool) {
	key := strings.Join(inputs, " ")
	if first, checked = s.states[key]; checked || s.remaining == 0 || s.err != nil {
		return first, checked
	}
	s.remaining--
	var findings []*finding
	var gaps []result.Gap
	partial := s.newNetwork(s.partialMesh(inputs), nil)
	findings, gaps, s.err = s.compare(ctx, partial, withoutCauses, "checking the apply order", reach.Options{})
	if i := slices.IndexFunc(findings, func(f *finding) bool { return isRegression(&f.CallChange) && !s.permanent[f.destination()] }); i >= 0 {
		first = findings[i]
	}
	if first == nil && slices.ContainsFunc(gaps, func(g result.Gap) bool { return g.Code == unseen.RequestsCode }) {
		return nil, false
	}
	s.states[key] = first
	return first, true
}

// movedRules returns the hazards of objects that are split or renamed: the new object must come first.
func (s *orderSearch) movedRules(ctx context.Context, known []result.Hazard) (hazards []result.Hazard) {
	added := map[string][]string{} // by kind
	for i := range s.diff().Inputs {
		if in := &s.diff().Inputs[i]; in.Base.IsZero() && slices.Contains(divisibleKinds, in.Head.Kind) {
			added[in.Head.Kind] = append(added[in.Head.Kind], in.ID)
		}
	}
	for i := range s.diff().Inputs {
		old := &s.diff().Inputs[i]
		if len(added[old.Base.Kind]) == 0 || slices.ContainsFunc(known, func(h result.Hazard) bool { return h.Then == old.ID }) {
			continue
		}
		alone, _ := s.regression(ctx, old.ID)
		if alone == nil {
			continue
		}
		for _, id := range added[old.Base.Kind] {
			both, checked := s.regression(ctx, old.ID, id)
			if checked && (both == nil || both.key != alone.key || both.Call.Path != alone.Call.Path) {
				text := fmt.Sprintf("requests to %s%s are affected: %s", alone.Call.Host, alone.Call.Path, alone.After.Text)
				hazards = append(hazards, result.Hazard{First: id, Then: old.ID, Text: text})
			}
		}
	}
	return hazards
}

// renamedPorts returns the hazards of renaming a container port together with a Service's
// targetPort. Until both are applied, the Service has no endpoints.
func renamedPorts(inputs []result.Input) (hazards []result.Hazard) {
	const text = "requests fail with 503 UH, because no pod has a container port with the name in the Service's targetPort"
	for i := range inputs {
		service := &inputs[i]
		for _, target := range service.Fields {
			if service.Ref().Kind != "Service" || !strings.HasSuffix(target.Path, ".targetPort") {
				continue
			}
			sameRename := func(f result.FieldChange) bool {
				return strings.HasPrefix(f.Path, "spec.template.") && strings.HasSuffix(f.Path, ".name") &&
					f.Before == target.Before && f.After == target.After
			}
			for j := range inputs {
				if workload := &inputs[j]; workload.Ref().Namespace == service.Ref().Namespace && slices.ContainsFunc(workload.Fields, sameRename) {
					hazards = append(hazards,
						result.Hazard{First: service.ID, Then: workload.ID, Text: text}, result.Hazard{First: workload.ID, Then: service.ID, Text: text})
				}
			}
		}
	}
	return hazards
}
