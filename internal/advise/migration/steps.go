package migration

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Each step is one commit. No change depends on another change of the same step, so a reconciler can apply them in any order.

func (d *draft) addSteps() {
	if len(d.moving) > 0 {
		d.addInstallSteps()
	}
	if len(d.stages) > 0 {
		d.addWaypointSteps()
		d.addSwitchSteps()
	}
	d.addFinalSteps()
}

func (d *draft) add(steps ...Step) {
	for _, step := range steps {
		parts := slices.Concat(step.fullParts, []Step{step})
		for i, part := range parts {
			part.Title = step.Title
			part.isPartial = part.isPartial || i+1 < len(parts)
			if len(parts) > 1 {
				part.Title += fmt.Sprintf(" (part %d of %d)", i+1, len(parts))
			}
			if !part.isEmpty() {
				d.complete(&part)
				d.steps = append(d.steps, part)
			}
		}
	}
}

// switching returns the namespaces in which a workload moves.
func (d *draft) switching() []string {
	return filter(d.candidates, func(name string) bool { return slices.ContainsFunc(d.inNamespace[name], d.moves) })
}

// addWaypointSteps adds everything that ambient mode needs before any request uses it. No pod restarts.
func (d *draft) addWaypointSteps() {
	create := newStep(Prepare, "Add the waypoints and policies for ambient mode. No pod restarts")
	accept := newStep(Prepare, "Make the pods accept their existing waypoints. No pod restarts")
	bind := newStep(Prepare, "Send the traffic of Services through their waypoints. No pod restarts")
	served := filter(d.services, d.needsWaypoint)
	d.addNetworkPolicies(&create)
	for _, svc := range filter(served, func(svc *service) bool { return svc.waypoint() == nil }) {
		d.addWaypoint(&create, svc)
		if slices.ContainsFunc(svc.backends, isMeshed) {
			d.copyPolicies(&create, svc)
			d.acceptWaypoint(&create, svc)
		}
	}
	d.patchDenyRules(&create)
	// A waypoint that is already in use must enforce the copies before the pods accept it.
	for _, svc := range filter(served, func(svc *service) bool { return svc.waypoint() != nil }) {
		if slices.ContainsFunc(svc.backends, d.moves) {
			d.copyPolicies(&create, svc)
			d.acceptWaypoint(&accept, svc)
		}
	}
	d.patchDenyRules(&accept)
	d.awaitWaypoints(&create, served)
	for _, svc := range served {
		d.bindService(&bind, svc)
	}
	d.add(create, accept, bind)
}

func (d *draft) addSwitchSteps() {
	moved := map[stage][]*workload{}
	for _, w := range filter(d.workloads, d.moves) {
		moved[d.stages[w]] = append(moved[d.stages[w]], w)
	}
	for _, at := range slices.SortedFunc(maps.Keys(moved), stage.compare) {
		d.add(d.guardStep(moved[at]))
		waitsForNamespace := func(w *workload) bool { return !w.movesByLabel() && d.needsLabels(w.Namespace) }
		all := batches(filter(moved[at], func(w *workload) bool { return !waitsForNamespace(w) }))
		for i, batch := range all {
			step := d.moveStep(batch)
			step.isPartial = i+1 < len(all) && !slices.ContainsFunc(batch, func(w *workload) bool { return w.group != nil })
			d.add(step)
		}
		if waiting := filter(moved[at], waitsForNamespace); len(waiting) > 0 {
			namespaces := namespacesOf(waiting)
			d.add(d.holdStep(namespaces, func(w *workload) bool { return !d.moves(w) || d.stages[w].compare(at) > 0 }))
			d.add(d.moveStep(waiting, namespaces...))
		}
	}
}

// batches splits workloads into steps. Servers that share a Service stay together.
func batches(workloads []*workload) (list [][]*workload) {
	indexes := map[*serverGroup]int{}
	for _, w := range workloads {
		at, hasBatch := indexes[w.group]
		if w.group == nil || !hasBatch {
			if len(list) == 0 || len(list[len(list)-1]) >= maxChanges {
				list = append(list, nil)
			}
			at = len(list) - 1
			indexes[w.group] = at
		}
		list[at] = append(list[at], w)
	}
	return list
}

// moveStep removes the sidecars of some workloads, and first labels the namespaces that they need for that.
func (d *draft) moveStep(workloads []*workload, namespaces ...string) Step {
	step := newStep(Switch, "Move "+examples(namesOf(workloads))+" to ambient mode")
	d.labelNamespaces(&step, namespaces)
	for _, w := range workloads {
		d.editPods(&step, w, d.ambientLabels(w), w.overridesProxy())
	}
	d.awaitPods(&step, workloads)
	step.moved = workloads
	step.Workloads = namesOf(workloads)
	step.Requires = d.unconfirmedFooting()
	step.describeRestarts(workloads, "moves", "The old pods are gone, and the new pods are ready and have the annotation "+
		snapshot.RedirectionAnnotation+": enabled. If one lacks it, undo the step.")
	if step.isEmpty() && len(workloads) > 0 { // they have no pods, and their namespace is already labeled
		step.run("# The next pods of " + examples(step.Workloads) + " start in ambient mode.")
	}
	return step
}

// needsLabels reports whether a namespace still lacks its final labels after the steps so far.
// Assumed labels never change, so they count only while they put a sidecar into a pod.
func (d *draft) needsLabels(namespace string) bool {
	if d.lacksManifest(namespace) && !d.assumesSidecars(namespace) {
		return false
	}
	return d.enrollsNamespace(namespace) && !d.labeled[namespace] && len(labelEdits(d.namespace(namespace).Labels, ambientNamespace)) > 0
}

func (d *draft) labelNamespaces(step *Step, namespaces []string) {
	for _, name := range namespaces {
		d.label(step, d.namespace(name).Key(), d.namespace(name).Labels, ambientNamespace)
		d.labeled[name] = true
	}
}

// holdStep keeps workloads and Gateways as they are when the labels of their namespaces change.
func (d *draft) holdStep(namespaces []string, isHeld func(*workload) bool) Step {
	step := newStep(Prepare, "Keep the revision of Gateways when their namespaces change. Their pods can restart")
	var held []*workload
	for _, name := range namespaces {
		wanted := map[string]string{revisionLabel: d.namespace(name).Labels[revisionLabel]}
		for i := range d.snap.Routing {
			if g := &d.snap.Routing[i]; g.Kind == snapshot.GatewayKind && g.Namespace == name && g.Labels[revisionLabel] == "" {
				d.label(&step, g.Key(), g.Labels, wanted)
			}
		}
		for _, w := range filter(d.inNamespace[name], isHeld) {
			isChanged := d.editPods(&step, w, d.holdingLabels(w), false)
			if isChanged {
				held = append(held, w)
			}
		}
	}
	if len(held) > 0 {
		step.Title = "Keep " + examples(namesOf(held)) + " out of ambient mode"
		step.describeRestarts(held, "changes", "All pods of these workloads have the new labels.")
		d.awaitPods(&step, held)
	}
	return step
}

// addFinalSteps makes ambient mode the default for new pods, and removes what no longer applies.
func (d *draft) addFinalSteps() {
	namespaces := filter(d.candidates, func(name string) bool { return d.moving[name] && d.needsLabels(name) })
	d.add(d.holdStep(namespaces, func(w *workload) bool { return !d.moves(w) }))

	step := newStep(CleanUp, "")
	var parts []string
	d.labelNamespaces(&step, namespaces)
	if len(namespaces) > 0 {
		parts = append(parts, "make ambient mode the default in "+examples(namespaces))
	}
	size := func() int {
		return len(step.fullParts)*maxChanges + len(step.Apply) + len(step.Patch) + len(step.Delete)
	}
	labels := size()
	d.tightenGuards(&step)
	for _, p := range d.policies {
		d.retire(&step, p)
	}
	for i := range d.snap.Sidecars {
		if s := &d.snap.Sidecars[i]; d.moving[s.Namespace] && s.Namespace != d.current.Mesh().Views[0].RootNamespace {
			d.delete(&step, s.Key())
		}
	}
	if size() > labels {
		parts = append(parts, "remove the rules that no longer apply")
	}
	step.Title = "Clean up: " + strings.Join(parts, ", and ") + ". No pod restarts"
	d.add(step)
}
