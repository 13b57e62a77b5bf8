// Package coverage accounts for every edit of a comparison. An edit whose effect no traced request shows becomes a gap
// that blocks the checks of requests, or a warning if no input could show its effect.
package coverage

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// Comparison is a diff whose requests have been traced.
type Comparison struct {
	Diff       *result.Diff
	Base, Head *dataplane.Network
	// Selects reports whether the comparison includes a pod.
	Selects func(*dataplane.Pod) bool

	gaps  effect.Gaps
	edits []result.Input // see effect.Edits

	scopers map[*mesh.View]*scope.Scoper // built on first use
}

// rules find the edits whose effect no trace can show. A rule cannot approve an edit: only a row of package effect does.
var rules = []func(*Comparison){
	(*Comparison).checkFields,
	(*Comparison).checkServicesWithoutPods,
	(*Comparison).checkAbsentClients,
	(*Comparison).checkNodeLocalServices,
	(*Comparison).checkZtunnelNodes,
	(*Comparison).checkDNSProxy,
	(*Comparison).checkOverriddenVariables,
	(*Comparison).checkUnknownPrimary,
	(*Comparison).checkAmbientClusters,
	(*Comparison).checkMembership,
	(*Comparison).checkMergedNetworks,
	(*Comparison).checkFixedAddresses,
	(*Comparison).checkMissingClusters,
	(*Comparison).checkAmbient,
	(*Comparison).checkHiddenProviders,
	(*Comparison).checkUnknownPickers,
	(*Comparison).checkUnmodeledPools,
	(*Comparison).checkUntracedRoutes,
	(*Comparison).checkUnseenGateways,
	(*Comparison).checkDisabledBackends,
	(*Comparison).checkExtensionHosts,
	(*Comparison).checkHeadlessPorts,
	(*Comparison).checkPodAddresses,
	(*Comparison).checkUnknownKeyServers,
	(*Comparison).checkLoopbackKeyServers,
	(*Comparison).checkNewerPatches,
	(*Comparison).checkUnverifiable,
	(*Comparison).checkTLSSecrets,
	(*Comparison).checkOperatorHosts,
	(*Comparison).checkNamedPods,
	(*Comparison).checkExtensions,
	(*Comparison).checkSourceRanges,
	(*Comparison).checkGatewayServices,
	(*Comparison).checkIngresses,
	(*Comparison).checkProbedPorts,
	(*Comparison).checkPodSecurity,
	(*Comparison).checkVirtualMachines,
	(*Comparison).checkRulesForMachines,
	(*Comparison).checkProxylessClients,
	(*Comparison).checkReplicaAddresses,
	(*Comparison).checkCaptureDefaults,
	(*Comparison).checkCaptureRanges,
	(*Comparison).checkOnlyAssumedProxies,
}

// Account adds the gaps and warnings of the edits to the diff.
func Account(c *Comparison) {
	c.edits = effect.Edits(c.Diff)
	for _, rule := range rules {
		rule(c)
	}
	c.Diff.Gaps = append(c.Diff.Gaps, c.gaps.List...)
	c.relaxWiderPolicies()
}

// warn reports an edit that can cause an outage, although no input could complete its analysis.
func (c *Comparison) warn(object result.Ref, text string) {
	c.gaps.Add(result.Gap{Kind: result.Assumed, Object: object, Text: text})
	c.addWarning(object, text)
}

func (c *Comparison) addWarning(object result.Ref, text string) {
	if !object.IsZero() {
		text = fmt.Sprintf("%s %s/%s: %s", object.Kind, object.Namespace, object.Name, text)
	}
	isSame := func(w result.Warning) bool { return w.Source == object.Source && w.Text == text }
	if !slices.ContainsFunc(c.Diff.Warnings, isSame) {
		c.Diff.Warnings = append(c.Diff.Warnings, result.Warning{Source: object.Source, Text: text})
	}
}

func (c *Comparison) scoper(view *mesh.View) *scope.Scoper {
	if c.scopers == nil {
		c.scopers = map[*mesh.View]*scope.Scoper{}
	}
	if c.scopers[view] == nil {
		c.scopers[view] = scope.NewScoper(view, scope.NewRecorder())
	}
	return c.scopers[view]
}

// workloadProxies yields one replica of each selected workload that has a proxy in both meshes.
func (c *Comparison) workloadProxies(yield func(before, after *dataplane.Pod) bool) {
	inBase := map[string]*dataplane.Pod{}
	for _, pod := range c.Base.Pods() {
		if pod.HasProxy() {
			inBase[result.InCluster(workloadName(pod), pod.Cluster)] = pod
		}
	}
	for _, pod := range c.Head.Pods() {
		name := result.InCluster(workloadName(pod), pod.Cluster)
		before := inBase[name]
		if before == nil || !pod.HasProxy() || !c.Selects(pod) {
			continue
		}
		delete(inBase, name)
		if !yield(before, pod) {
			return
		}
	}
}

var keyOf = inventory.KeyOf

func workloadName(pod *dataplane.Pod) string { return pod.Namespace + "/" + pod.Workload() }
