package mesh

import (
	"cmp"
	"sort"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/imageref"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// DefaultRevision is the name of the unnamed revision.
const DefaultRevision = "default"

const (
	revisionLabel = "istio.io/rev"
	tagLabel      = "istio.io/tag"
	systemDefault = "istio-system"
)

// usualFirst has the istiods of istio-system before others: of one revision the first
// counts.
func usualFirst(list []snapshot.Istiod) []*snapshot.Istiod {
	out := make([]*snapshot.Istiod, len(list))
	for i := range list {
		out[i] = &list[i]
	}
	sort.SliceStable(out, func(i, j int) bool { return out[i].Namespace == systemDefault && out[j].Namespace != systemDefault })
	return out
}

// viewsOf makes an empty view for each istiod revision, sorted by revision; one
// for an assumed istiod if the input has none.
func viewsOf(snap *snapshot.Snapshot, gaps *gaps) []*View {
	byRevision := map[string]*View{}
	for _, istiod := range usualFirst(snap.Istiods) {
		view := viewOf(snap, istiod)
		if first := byRevision[view.Revision]; first != nil {
			gaps.unmodelled(istiod.Ref(), "duplicate istiod for revision "+view.Revision+". Only the settings of "+
				first.Istiod.Namespace+"/"+first.Istiod.Name+" are used")
			continue
		}
		byRevision[view.Revision] = view
	}
	if len(byRevision) == 0 {
		view := viewOf(snap, nil)
		byRevision[view.Revision] = view
		settings := "default settings"
		if view.Flags.Ambient {
			settings = "the ambient profile"
		}
		reason, version := "no Istio installation was found in the input", view.Version.String()
		external := livecluster.HasExternalIstiod(snap)
		if external {
			reason = "istiod runs outside the cluster"
		}
		if view.VersionAssumed && livecluster.ProxyVersion(snap) != "" {
			version += " (the version of the newest proxy)"
		}
		gap := result.Gap{Kind: result.Assumed, All: true, Counted: external}
		gap.Text = reason + ", so Istio " + version + " with " + settings + " is assumed"
		if w := unrecognizedIstiod(snap); w != nil && !external {
			gap.Object = w.Ref()
			gap.Counted = true
			gap.Code = effect.UnrecognizedIstiodCode
			gap.Text += ". If this Deployment is istiod, give it the label app=istiod, so that its settings are read"
		}
		gaps.add(gap)
	}
	views := make([]*View, 0, len(byRevision))
	for _, view := range byRevision {
		views = append(views, view)
	}
	sort.Slice(views, func(i, j int) bool { return views[i].Revision < views[j].Revision })
	setTags(snap, views)
	return views
}

// unrecognizedIstiod returns a Deployment with istiod's usual name or labels, such as an excerpt or a patch. It can be nil.
func unrecognizedIstiod(snap *snapshot.Snapshot) *snapshot.Workload {
	for i := range snap.Workloads {
		w := &snap.Workloads[i]
		hasName := w.Name == "istiod" || w.Name == "istio-pilot" || strings.HasPrefix(w.Name, "istiod-")
		hasLabel := w.PodLabels["istio"] == "pilot" || w.PodLabels["istio"] == "istiod" || w.PodLabels["app.kubernetes.io/name"] == "istiod"
		if w.Kind == "Deployment" && (hasName || hasLabel) {
			return w
		}
	}
	return nil
}

// LeadsToIstiod reports a service of the view's own istiod.
func (v *View) LeadsToIstiod(s *Service) bool {
	return v.Istiod != nil && s.Kubernetes && s.Namespace == v.Istiod.Namespace && snapshot.Selects(s.Selector, v.Istiod.PodLabels)
}

// RevisionOf names the revision of a Deployment of istiod.
func RevisionOf(istiod *snapshot.Istiod) string {
	return firstNonEmpty(revisionOf(istiod, valuesOf(istiod.Env)), DefaultRevision)
}

func revisionOf(istiod *snapshot.Istiod, env map[string]string) string {
	return firstNonEmpty(env["REVISION"], istiod.PodLabels[revisionLabel], istiod.Labels[revisionLabel])
}

// valuesOf are the variables whose values are written.
func valuesOf(env []snapshot.EnvVar) map[string]string {
	out := map[string]string{}
	for _, e := range env {
		if e.From == "" {
			out[e.Name] = e.Value
		}
	}
	return out
}

// viewOf reads an istiod's identity: revision, version, flags, namespace.
func viewOf(snap *snapshot.Snapshot, istiod *snapshot.Istiod) *View {
	view := &View{
		Istiod: istiod, Revision: DefaultRevision, filter: DefaultRevision, CaptureDefaults: captureDefaultsOf(istiod),
		Namespace: systemDefault, Domain: "cluster.local", Cluster: defaultCluster, versionTests: &versionTests{},
	}
	if len(view.CaptureDefaults) > 0 {
		view.Synthesized = synthesizedAddresses(snap)
	}
	env := map[string]string{}
	if istiod != nil {
		env = valuesOf(istiod.Env)
		view.Namespace = istiod.Namespace
		view.filter = revisionOf(istiod, env)
		view.Revision = firstNonEmpty(view.filter, DefaultRevision)
		view.Domain = firstNonEmpty(snapshot.ClusterDomainOf(istiod.Args), view.Domain)
	} else if cm := anyMeshConfigMap(snap); cm != nil {
		view.Namespace = cm.Namespace
		if _, rev, tagged := strings.Cut(cm.Name, "istio-"); tagged && rev != "" {
			view.Revision, view.filter = rev, rev
		}
	}
	if istiod == nil { // the istiod that serves this cluster knows it by the ID that its proxies report
		view.Cluster = LocalCluster(snap)
	}
	if istiod == nil && snap.UsesAmbient() {
		env["PILOT_ENABLE_AMBIENT"] = "true"
	}
	if rev := snap.Overrides.Revision; istiod == nil && rev != "" {
		view.Revision, view.filter = rev, rev
	}
	for name, value := range snap.Overrides.Env {
		env[name] = value
	}
	view.Cluster = firstNonEmpty(env["CLUSTER_ID"], view.Cluster)
	view.Version, view.VersionAssumed, view.PatchAssumed = istiodVersion(snap, istiod)
	view.Flags = FlagsOf(view.Version, env)
	view.Flags.GatewayAPI.Inference = view.Flags.GatewayAPI.Inference || view.isInferenceUnknown(snap)
	view.Behaviours = BehavioursOf(view.Version)
	view.KeySetBytes, view.Whole = snap.Overrides.KeySetBytes, snap.Whole()
	return view
}

// anyMeshConfigMap is the mesh ConfigMap to take where no istiod tells which:
// "istio" first, else the first of another revision.
func anyMeshConfigMap(snap *snapshot.Snapshot) *snapshot.ConfigMap {
	var found *snapshot.ConfigMap
	for i := range snap.ConfigMaps {
		cm := &snap.ConfigMaps[i]
		if cm.Data["mesh"] == "" {
			continue
		}
		if cm.Name == "istio" {
			return cm
		}
		if found == nil && strings.HasPrefix(cm.Name, "istio-") && !strings.HasPrefix(cm.Name, "istio-shared-configmap-") {
			found = cm
		}
	}
	return found
}

// istiodVersion takes the version that the user gave, else that of the image's
// tag, else that of the labels that charts write. Without an istiod, a cluster's proxies supply the version.
func istiodVersion(snap *snapshot.Snapshot, istiod *snapshot.Istiod) (v Version, isAssumed, isPatchAssumed bool) {
	candidates := []string{snap.Overrides.IstioVersion}
	if istiod != nil {
		candidates = append(candidates, istiod.AnalyzedVersion, imageref.Tag(istiod.Image))
		for _, labels := range []map[string]string{istiod.PodLabels, istiod.Labels} {
			candidates = append(candidates, labels["operator.istio.io/version"], labels["app.kubernetes.io/version"],
				strings.TrimPrefix(labels["helm.sh/chart"], "istiod-"))
		}
	}
	for _, candidate := range candidates {
		if v, isPatchAssumed, ok := resolveVersion(candidate); ok {
			return v, false, isPatchAssumed
		}
	}
	if istiod == nil {
		if v, isPatchAssumed, ok := resolveVersion(livecluster.ProxyVersion(snap)); ok {
			return v, true, isPatchAssumed
		}
	}
	v, _ = ParseVersion(cmp.Or(snap.Overrides.DefaultVersion, snapshot.DefaultVersion))
	return v, true, false
}

// argument is the value of "--name value" or "--name=value"; "" if absent.
func argument(args []string, name string) string {
	return cmp.Or(arguments(args, name)...)
}

// arguments returns the values of all occurrences of a flag.
func arguments(args []string, name string) (values []string) {
	for i, arg := range args {
		if value, found := strings.CutPrefix(arg, name+"="); found {
			values = append(values, value)
		}
		if arg == name && i+1 < len(args) {
			values = append(values, args[i+1])
		}
	}
	return values
}

// setTags gives each view the tags that lead to it, sorted.
func setTags(snap *snapshot.Snapshot, views []*View) {
	for _, view := range views {
		tags := map[string]bool{}
		for i := range snap.Webhooks {
			labels := snap.Webhooks[i].Labels
			if tag := labels[tagLabel]; tag != "" && labels[revisionLabel] == view.Revision {
				tags[tag] = true
			}
		}
		for tag := range tags {
			view.Tags = append(view.Tags, tag)
		}
		sort.Strings(view.Tags)
	}
}

// inRevision is istiod's filter of Istio's own kinds: by the exact revision,
// never a tag; an object without the label belongs to all (Istio
// pkg/config/model.go).
func (v *View) inRevision(m *snapshot.Meta) bool {
	revision, labelled := m.Labels[revisionLabel]
	return !labelled || v.filter == "" || revision == v.filter
}

// reads reports that istiod sees an object of one of Istio's own kinds.
func (v *View) reads(m *snapshot.Meta) bool { return v.Selected(m.Namespace) && v.inRevision(m) }

// whyUnread says why istiod does not see an object.
func (v *View) whyUnread(m *snapshot.Meta) string {
	if !v.Selected(m.Namespace) {
		return "discoverySelectors exclude namespace " + m.Namespace
	}
	return "the resource's istio.io/rev label selects another revision"
}

func firstNonEmpty(values ...string) string {
	for _, value := range values {
		if value != "" {
			return value
		}
	}
	return ""
}
