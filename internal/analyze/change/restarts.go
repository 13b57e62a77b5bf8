package change

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	meshconfig "istio.io/api/mesh/v1alpha1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/revisions"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
)

// waitingPod is a pod that the change leaves running, although the head shows it with the proxy of its replacement.
type waitingPod struct {
	running, restarted *snapshot.Pod
	before, after      *mesh.Proxy // nil without a proxy
	effects            []result.RestartEffect
	moves              bool // to another revision; it then has no effects
	isManaged          bool // istiod replaces it without the user's help
}

// restarts describes the pods of both meshes whose proxies differ.
type restarts struct {
	waiting []waitingPod
	// hasImmediate reports that some of those pods change as soon as the change is applied.
	hasImmediate bool
}

func findRestarts(base, head *mesh.Mesh) *restarts {
	r := &restarts{}
	before, after, configs := proxiesByPod(base), proxiesByPod(head), configComparisons{}
	for name, cluster := range head.Snapshot.Clusters() {
		earlier, index := base.Snapshot.In(name), revisions.New(head.Snapshot, name)
		for i := range cluster.Pods {
			pod := &cluster.Pods[i]
			old := snapshot.Find(earlier.Pods, pod.Key())
			if old == nil || pod.Idle && !unseen.IsSidecar(pod) {
				continue
			}
			p := waitingPod{running: old, restarted: pod, before: before[old], after: after[pod]}
			p.moves = p.before != nil && p.after != nil && p.before.View.Revision != p.after.View.Revision
			if !p.moves {
				p.effects = configs.effectsOn(&p)
			}
			if !p.moves && len(p.effects) == 0 {
				continue
			}
			p.isManaged = index.GatewayOf(pod) != nil
			if keepsRunning(earlier, cluster, old, pod) && p.canWait(head) {
				r.waiting = append(r.waiting, p)
			} else {
				r.hasImmediate = true
			}
		}
	}
	return r
}

func proxiesByPod(m *mesh.Mesh) map[*snapshot.Pod]*mesh.Proxy {
	proxies := map[*snapshot.Pod]*mesh.Proxy{}
	for _, view := range m.Views {
		for _, p := range view.Proxies {
			proxies[p.Pod] = p
		}
	}
	return proxies
}

// keepsRunning reports whether applying the change leaves a pod of both meshes alone.
func keepsRunning(base, head *snapshot.Snapshot, old, pod *snapshot.Pod) bool {
	switch {
	case pod.Moved:
		return true
	case pod.Assumed && old.Assumed:
		key := inventory.WorkloadOf(pod)
		if key != inventory.WorkloadOf(old) { // the pods of a Deployment and of a Rollout can have the same synthesized names
			return false
		}
		was, is := base.FindWorkload(key), head.FindWorkload(key)
		return was == nil || is == nil || was.Written == is.Written
	case old.Proxy == nil || pod.Proxy == nil:
		return false
	}
	// Such a proxy does not record its version or settings, so the model gives it those of its istiod.
	return old.Proxy.Image == pod.Proxy.Image && slices.Equal(old.Proxy.Env, pod.Proxy.Env)
}

// canWait is false if the state before the restart does not last, or if another check covers it.
func (p *waitingPod) canWait(head *mesh.Mesh) bool {
	if p.moves { // the removal of a revision that is in use has its own gap
		isPrevious := func(v *mesh.View) bool { return v.Revision == p.before.View.Revision && v.Istiod != nil }
		return !p.isManaged && slices.ContainsFunc(head.Views, isPrevious)
	}
	// checkRestartOrder covers ambient mode.
	keepsMode := p.running.Annotations[snapshot.RedirectionAnnotation] == p.restarted.Annotations[snapshot.RedirectionAnnotation]
	isNextJob := p.restarted.Assumed && p.restarted.Owner.Kind == "Job"
	return keepsMode && !isNextJob
}

// configComparisons remembers whether two configurations are equal, because most proxies share theirs.
type configComparisons map[[2]*meshconfig.ProxyConfig]bool

func (c configComparisons) equal(a, b *meshconfig.ProxyConfig) bool {
	isEqual, isKnown := c[[2]*meshconfig.ProxyConfig{a, b}]
	if !isKnown {
		isEqual = proto.Equal(a, b)
		c[[2]*meshconfig.ProxyConfig{a, b}] = isEqual
	}
	return isEqual
}

// effectsOn lists the differences between a pod's proxies on the same revision.
func (c configComparisons) effectsOn(p *waitingPod) (effects []result.RestartEffect) {
	switch {
	case p.running.Proxy == nil && p.after != nil:
		return []result.RestartEffect{result.RestartAddsSidecar}
	case p.restarted.Proxy == nil && p.before != nil:
		return []result.RestartEffect{result.RestartRemovesSidecar}
	case p.before == nil || p.after == nil:
		return nil
	}
	if p.before.Version != p.after.Version {
		effects = append(effects, result.RestartChangesVersion)
	}
	sameContainer := p.before.TrustDomain == p.after.TrustDomain && p.running.Proxy.Native == p.restarted.Proxy.Native
	if !sameContainer || !c.equal(p.before.Config, p.after.Config) || !sameMetadata(p.before.Metadata.Raw, p.after.Metadata.Raw) {
		effects = append(effects, result.RestartChangesConfig)
	}
	return effects
}

// sameMetadata ignores the proxy's version.
func sameMetadata(a, b map[string]string) bool {
	const versionKey = "ISTIO_VERSION"
	if a[versionKey] == b[versionKey] {
		return maps.Equal(a, b)
	}
	a, b = maps.Clone(a), maps.Clone(b)
	delete(a, versionKey)
	delete(b, versionKey)
	return maps.Equal(a, b)
}

// summary omits the pods that the user does not restart, and those that the report does not count.
func (r *restarts) summary(selected selection) (list []result.Restart) {
	pods := map[result.RestartEffect]int{}
	for i := range r.waiting {
		p := &r.waiting[i]
		isSelected := selected == nil || selected.hasProxy(p.before) || selected.hasProxy(p.after)
		if isSelected && !p.isManaged && !p.restarted.Placeholder() {
			for _, effect := range p.effects {
				pods[effect]++
			}
		}
	}
	for _, effect := range slices.Sorted(maps.Keys(pods)) {
		list = append(list, result.Restart{Effect: effect, Pods: pods[effect]})
	}
	return list
}

// meshBeforeRestart returns the head with the running proxies of the waiting pods.
func (r *restarts) meshBeforeRestart(base, head *snapshot.Snapshot) *snapshot.Snapshot {
	waiting := map[*snapshot.Pod]*waitingPod{}
	for i := range r.waiting {
		waiting[r.waiting[i].restarted] = &r.waiting[i]
	}
	snap := head
	for name, cluster := range head.Clusters() {
		pending := *cluster
		pending.Pods = slices.Clone(cluster.Pods)
		for i := range cluster.Pods {
			if p := waiting[&cluster.Pods[i]]; p != nil {
				p.restore(&pending.Pods[i])
				inventory.KeepGuessedSidecars(&pending, base.In(name), p.running.Namespace)
			}
		}
		snap = snap.WithCluster(name, &pending)
	}
	return snap
}

// restore gives a copy of the restarted pod all that injection gave the running one.
func (p *waitingPod) restore(pod *snapshot.Pod) {
	pod.Labels = p.running.Labels
	pod.Annotations = p.running.Annotations
	pod.Ports = p.running.Ports
	pod.Checks = p.running.Checks
	pod.ProxyLimits = p.running.ProxyLimits
	pod.Proxy = p.running.Proxy
	if p.before == nil {
		return
	}
	// A container that does not record these would follow the head's istiod.
	proxy := *pod.Proxy
	record := func(name, value string) {
		if !slices.ContainsFunc(proxy.Env, func(v snapshot.EnvVar) bool { return v.Name == name }) {
			proxy.Env = append(slices.Clip(proxy.Env), snapshot.EnvVar{Name: name, Value: value})
		}
	}
	if slices.Contains(p.effects, result.RestartChangesVersion) {
		proxy.Image = "proxyv2:" + p.before.Version.String()
	}
	if slices.Contains(p.effects, result.RestartChangesConfig) {
		config, _ := protojson.Marshal(p.before.Config) // it was decoded from JSON
		record("PROXY_CONFIG", string(config))
	}
	pod.Proxy = &proxy
}
