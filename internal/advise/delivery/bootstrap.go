package delivery

import (
	"bytes"
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamledit"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
)

// In a new cluster, a root must not wait for a namespace or CRD that only its own releases create.
//
// Flux applies nothing but CRDs and Namespaces until every resource passes a server-side dry run (ApplyAll in fluxcd/pkg ssa).
// Argo CD starts no sync while a kind is unknown, unless the resource has SkipDryRunOnMissingResource (getSyncTasks in gitops-engine).
// It applies earlier sync waves first, and retries a failed automated sync.

const (
	syncWaveAnnotation    = "argocd.argoproj.io/sync-wave"
	syncOptionsAnnotation = "argocd.argoproj.io/sync-options"
)

// prerequisite is a CRD or a namespace that another deployer creates only after a root is applied.
type prerequisite struct {
	creator *deployer
	isCRD   bool
}

func isIstioGroup(group string) bool { return strings.HasSuffix(group, ".istio.io") }

// missingPrerequisite returns nil if the root can apply an object in a new cluster, or already has resources with the same need.
func (w *workTree) missingPrerequisite(d *deployer, id source.ID) *prerequisite {
	d = d.evidence()
	hasResource := func(test func(*object) bool) bool {
		return slices.ContainsFunc(w.objectsOf(d), func(o *object) bool {
			return test(o) && o.annotation(syncOptionsAnnotation) == "" && o.annotation(syncWaveAnnotation) == ""
		})
	}
	if !hasResource(func(o *object) bool {
		return o.id.Group == id.Group || isIstioGroup(o.id.Group) && isIstioGroup(id.Group)
	}) {
		if creator := d.blockedCreator(func(other *deployer) bool { return other.installsCRDs(id.Group) }); creator != nil {
			return &prerequisite{creator: creator, isCRD: true}
		}
	}
	if !hasResource(func(o *object) bool { return o.id.Namespace == id.Namespace || o.id == namespaceID(id.Namespace) }) {
		if creator := d.blockedCreator(func(other *deployer) bool { return other.createsNamespace(id.Namespace) }); creator != nil {
			return &prerequisite{creator: creator}
		}
	}
	return nil
}

// blockedCreator returns a deployer that creates something, if all such deployers wait for d.
func (d *deployer) blockedCreator(creates func(*deployer) bool) *deployer {
	peers := d.peers()
	creators := filter(peers, func(other *deployer) bool { return (other == d || !other.isAssumed()) && creates(other) })
	if related := filter(creators, func(other *deployer) bool { return other.topmost() == d.topmost() }); len(related) > 0 {
		creators = related
	}
	for _, creator := range creators {
		if creator.syncsWith(d) || !creator.waitsFor(d, peers, map[*deployer]bool{}) {
			return nil
		}
	}
	return cmp.Or(creators...)
}

// waitsFor reports whether d cannot be applied before another deployer is ready.
func (d *deployer) waitsFor(other *deployer, peers []*deployer, visited map[*deployer]bool) bool {
	if d == nil || visited[d] {
		return false
	}
	visited[d] = true
	if d.syncsWith(other) || d.followsInArgo(other) || d.parent.waitsFor(other, peers, visited) {
		return true
	}
	for _, dependency := range d.spec().DependsOn {
		ref := &result.Ref{Kind: d.Manifest.Kind, Namespace: dependency.Namespace, Name: dependency.Name}
		if slices.ContainsFunc(peers, func(peer *deployer) bool { return peer.is(ref) && peer.waitsFor(other, peers, visited) }) {
			return true
		}
	}
	return false
}

// followsInArgo reports an Application in a later sync wave than another, or in a namespace that the other creates.
func (d *deployer) followsInArgo(other *deployer) bool {
	if !d.isApplication() || !other.isApplication() {
		return false
	}
	isLater := d.parent == other.parent && (&object{document: d.Manifest}).syncWave() > (&object{document: other.Manifest}).syncWave()
	return isLater || other.defines(namespaceID(d.targetNamespace())) && !d.createsNamespace(d.targetNamespace())
}

func (d *deployer) createsNamespace(name string) bool {
	createsTarget := d.spec().Install.CreateNamespace || slices.Contains(d.spec().SyncPolicy.SyncOptions, "CreateNamespace=true")
	return name != "default" && (createsTarget && d.targetNamespace() == name || d.defines(namespaceID(name)))
}

// These patterns match the repository, name, namespace and chart of a release.
var (
	istioCRDSource   = regexp.MustCompile(`istio.* base$|istio-(base|crds|operator)|sail-operator`)
	gatewayCRDSource = regexp.MustCompile(`gateway-api`)
)

func (d *deployer) installsCRDs(group string) bool {
	isCRD := func(doc source.Document) bool {
		_, own, _ := strings.Cut(doc.Name, ".")
		return doc.Kind == "CustomResourceDefinition" && own == group || doc.Kind == "IstioOperator" && isIstioGroup(group)
	}
	hasCRDs := func(r release.Release) bool {
		text := strings.Join([]string{r.Repository, r.Name, r.Namespace, r.Chart}, " ")
		return isIstioGroup(group) && istioCRDSource.MatchString(text) ||
			group == "gateway.networking.k8s.io" && gatewayCRDSource.MatchString(text)
	}
	return slices.ContainsFunc(d.Documents, isCRD) || slices.ContainsFunc(d.Releases, hasCRDs)
}

// checkBootstrap refuses an object with which Flux or Helm would never finish. For Argo CD, syncAnnotations avoids that.
func (pl *placer) checkBootstrap(p *placement) *Refusal {
	d := p.deployer.evidence()
	missing := pl.missingPrerequisite(d, p.Object)
	switch {
	case missing == nil, missing.canBeAwaitedBy(d):
		return nil
	case missing.isCRD:
		return p.refuse("In a new cluster, %s would never finish, because %s installs the CRD only afterward. %s",
			pl.describe(d), pl.describe(missing.creator), separateNamespace(p.Change))
	case missing.creator.defines(namespaceID(p.namespace())):
		return p.refuse("In a new cluster, %s would never finish, because %s creates the namespace only afterward. %s",
			pl.describe(d), pl.describe(missing.creator), separateNamespace(p.Change))
	}
	return p.refuse("In a new cluster, %s would never finish, because %s creates the namespace only afterward. "+
		"Add a manifest of Namespace %s, with its current labels, to the %s.",
		pl.describe(d), pl.describe(missing.creator), p.namespace(), pl.describeRoot(d.root))
}

func (p *prerequisite) canBeAwaitedBy(d *deployer) bool {
	return d.isApplication() || d.isAssumed() && p.creator.isApplication()
}

// syncAnnotations order a new object for Argo CD. It follows its namespace and CRD, but never the Sidecar whose hosts it takes over.
func (pl *placer) syncAnnotations(p *placement) map[string]any {
	annotations := map[string]any{}
	d := p.deployer.evidence()
	missing := pl.missingPrerequisite(d, p.Object)
	isPlainFile := !pl.IsDir && d.isPlain()
	if missing != nil && (!missing.canBeAwaitedBy(d) || isPlainFile) {
		missing = nil
	}
	if missing != nil && missing.isCRD {
		annotations[syncOptionsAnnotation] = "SkipDryRunOnMissingResource=true"
	}
	wave := 0
	var synced []*object
	for _, other := range filter(d.view.deployers, d.syncsWith) {
		synced = append(synced, pl.objectsOf(other)...)
	}
	for _, o := range synced {
		if missing != nil && render.IsController(o.document) {
			wave = max(wave, o.syncWave()+1)
		} else if o.id == namespaceID(p.namespace()) {
			wave = max(wave, o.syncWave())
		}
	}
	for _, o := range pl.sidecars[p.namespace()] {
		if p.HasSelector {
			wave = min(wave, o.syncWave())
		} else if isSidecar(p.Object) {
			wave = max(wave, o.syncWave())
		}
	}
	if wave != 0 {
		annotations[syncWaveAnnotation] = strconv.Itoa(wave)
	}
	return annotations
}

func (o *object) annotation(key string) string {
	if !bytes.Contains(o.document.Text, []byte(key)) {
		return ""
	}
	value, _ := fieldsAt(o.value()["metadata"], "annotations")[key].(string)
	return value
}

func (o *object) syncWave() int {
	wave, _ := strconv.Atoi(o.annotation(syncWaveAnnotation)) // like Argo CD, treat an invalid value as 0
	return wave
}

// annotated adds annotations to a manifest, and keeps its comments.
func annotated(text string, annotations map[string]any) (string, error) {
	if len(annotations) == 0 {
		return text, nil
	}
	_, value, _, err := parseDocument(text)
	if err != nil {
		return "", err
	}
	metadata := fieldsAt(value, "metadata")
	maps.Copy(annotations, fieldsAt(metadata, "annotations"))
	metadata["annotations"] = annotations
	return yamledit.Rewrite(text, value)
}
