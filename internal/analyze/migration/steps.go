package migration

import (
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

func (d *draft) addSteps() {
	if len(d.stages) > 0 {
		d.steps = append(d.steps, d.installStep(), d.prepareStep())
		d.steps = append(d.steps, d.switchSteps()...)
	}
	d.steps = append(d.steps, d.cleanUpStep())
	d.steps = filter(d.steps, func(s Step) bool { return len(s.Apply)+len(s.Commands) > 0 })
}

// switching returns the namespaces in which a workload moves.
func (d *draft) switching() []string {
	return filter(d.candidates, func(name string) bool { return slices.ContainsFunc(d.inNamespace[name], d.moves) })
}

// prepareStep adds everything that ambient mode needs. All pods keep their sidecars.
func (d *draft) prepareStep() Step {
	step := newStep(Prepare, "Prepare for ambient mode. All pods keep their sidecars")
	served := filter(d.services, d.needsWaypoint)
	d.addNetworkPolicies(&step)
	for _, svc := range served {
		d.addWaypoint(&step, svc)
		d.addPolicies(&step, svc)
	}
	d.guardWorkloadsWithoutService(&step)
	for _, p := range d.policies {
		if rules, isEdited := d.denyRules[p]; isEdited {
			step.patch(p.Key(), rulesPatch(rules), rulesPatch(p.authorization.GetRules()))
		}
	}
	for _, svc := range served {
		d.bindService(&step, svc)
	}
	for _, name := range d.switching() {
		d.keepGatewayRevisions(&step, name)
		for _, w := range filter(d.inNamespace[name], d.isHeld) {
			isChanged := step.labelPods(w, w.spec().Labels, d.holdingLabels(w))
			if isChanged {
				step.run(awaitCommands(w)...)
			}
		}
	}
	return step
}

// isHeld reports whether a workload stays as it is when the labels of its namespace change.
func (d *draft) isHeld(w *workload) bool { return !d.moves(w) || d.stages[w] != stage{} }

// keepGatewayRevisions labels the Gateways that get their revision from the namespace label that the migration removes.
func (d *draft) keepGatewayRevisions(step *Step, namespace string) {
	wanted := map[string]string{revisionLabel: d.namespace(namespace).Labels[revisionLabel]}
	for i := range d.snap.Routing {
		if g := &d.snap.Routing[i]; g.Kind == snapshot.GatewayKind && g.Namespace == namespace && g.Labels[revisionLabel] == "" {
			step.label(g.Key(), g.Labels, wanted)
		}
	}
}

func (d *draft) switchSteps() (steps []Step) {
	moved := map[stage][]*workload{}
	for _, w := range filter(d.workloads, d.moves) {
		moved[d.stages[w]] = append(moved[d.stages[w]], w)
	}
	retired := map[stage][]*policy{}
	for _, p := range filter(d.policies, d.isRetired) {
		last := slices.MaxFunc(p.workloads, func(a, b *workload) int { return d.stages[a].compare(d.stages[b]) })
		retired[d.stages[last]] = append(retired[d.stages[last]], p)
	}
	for _, at := range slices.SortedFunc(maps.Keys(moved), stage.compare) {
		if at.turn == 0 {
			steps = append(steps, newStep(Switch, ""))
		}
		step := &steps[len(steps)-1]
		d.closeServers(step, moved[at], retired[at])
		d.removeSidecars(step, moved[at], at == stage{})
		step.moved = append(step.moved, moved[at]...)
		step.Workloads = namesOf(step.moved)
		step.Title = "Move " + examples(step.Workloads) + " to ambient mode"
	}
	return steps
}

// closeServers leaves the HTTP policies to the waypoints. The clients of these servers have already moved.
func (d *draft) closeServers(step *Step, servers []*workload, retired []*policy) {
	dryRun := func(value any) object { return nested(value, "metadata", "annotations", dryRunAnnotation) }
	for _, w := range servers {
		for _, guard := range d.guards[w] {
			step.patch(guard, dryRun(nil), dryRun("true"))
		}
	}
	for _, p := range retired {
		d.retire(step, p)
	}
}

func (d *draft) removeSidecars(step *Step, workloads []*workload, isFirst bool) {
	labeled := newStep(Switch, "")
	if isFirst {
		for _, name := range filter(d.switching(), d.enrollsNamespace) {
			labeled.label(d.namespace(name).Key(), d.namespace(name).Labels, ambientNamespace)
		}
	}
	var restarts, waits []string
	for _, w := range workloads {
		current := w.spec().Labels
		if d.isHeld(w) {
			current = withLabels(current, d.holdingLabels(w))
		}
		isChanged := labeled.labelPods(w, current, d.ambientLabels(w))
		if !isChanged || !rollsOut(w) {
			restarts = append(restarts, restartCommands(w)...)
		}
		waits = append(waits, awaitCommands(w)...)
	}
	step.Patch = append(step.Patch, labeled.Patch...)
	step.run(slices.Concat(labeled.Commands, restarts, waits)...)
	step.undoWith(slices.Concat(labeled.Undo, restarts, waits)...) // the sidecars must be back before their policies are
}

func (d *draft) cleanUpStep() Step {
	step := newStep(CleanUp, "Delete the Sidecar resources that no longer apply")
	for i := range d.snap.Sidecars {
		if s := &d.snap.Sidecars[i]; d.moving[s.Namespace] && s.Namespace != d.current.Mesh().Views[0].RootNamespace {
			step.delete(s.Key())
		}
	}
	return step
}
