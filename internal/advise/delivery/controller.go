package delivery

import (
	"cmp"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/reconciler"
)

// controllerSpec has the fields of an Application or a Flux resource that rendering does not need.
type controllerSpec struct {
	Project     string
	Source      applicationSource
	Sources     []applicationSource
	Destination destination
	SyncPolicy  struct {
		Automated *struct {
			Enabled         *bool
			Prune, SelfHeal bool
		}
		SyncOptions []string
	}

	TargetNamespace string
	DependsOn       []struct{ Name, Namespace string }
	Install         struct{ CreateNamespace bool }
}

type applicationSource struct {
	RepoURL, Path  string
	TargetRevision any // an unquoted chart version is a number
	Directory      struct {
		Recurse bool
		Include string
	}
}

type destination struct{ Name, Server, Namespace string }

func (d *deployer) spec() *controllerSpec {
	if d.decodedSpec == nil {
		var resource struct{ Spec controllerSpec }
		_ = d.Manifest.Decode(&resource) // rendering reports an invalid resource
		d.decodedSpec = &resource.Spec
	}
	return d.decodedSpec
}

func (d *deployer) isApplication() bool { return d.Manifest.Kind == reconciler.ArgoApplication }

func (d *deployer) projectName() string { return cmp.Or(d.spec().Project, "default") }

// targetNamespace can be empty.
func (d *deployer) targetNamespace() string {
	if d.Manifest.Kind == reconciler.FluxHelmRelease {
		return cmp.Or(d.spec().TargetNamespace, d.Manifest.Namespace)
	}
	return cmp.Or(d.spec().TargetNamespace, d.spec().Destination.Namespace)
}

// noPruning returns why removed resources stay in the cluster, or "".
func (d *deployer) noPruning() string {
	if d.NoPruning == "" && d.isApplication() && d.automatedPolicy() == nil {
		return "Application " + d.Manifest.Name + " prunes only if a manual sync requests it"
	}
	return d.NoPruning
}

// syncsWith reports the same deployer, or another source of the same Application.
func (d *deployer) syncsWith(other *deployer) bool {
	return d == other || !d.isAssumed() && d.Controller == other.Controller
}

func (d *deployer) descendsFrom(ancestor *deployer) bool {
	return d.parent != nil && (d.parent.syncsWith(ancestor) || d.parent.descendsFrom(ancestor))
}

func (d *deployer) topmost() *deployer {
	if d.parent == nil {
		return d
	}
	return d.parent.topmost()
}

// mayShareCluster is also true for a name and a URL, because only Argo CD's Secrets relate them.
func (d *deployer) mayShareCluster(other *deployer) bool {
	areRemote := d.Destination != "" && other.Destination != ""
	differInForm := strings.Contains(d.Destination, "://") != strings.Contains(other.Destination, "://")
	return d.Destination == other.Destination || areRemote && differInForm
}

// peers returns the deployers of the same cluster, including d.
func (d *deployer) peers() []*deployer {
	return filter(d.view.deployers, func(other *deployer) bool { return other.ClusterDir == d.ClusterDir && d.mayShareCluster(other) })
}

// is reports whether the mesh names the deployer's controller as a manager.
func (d *deployer) is(manager *result.Ref) bool {
	own := d.manager()
	if own == nil || manager == nil {
		return false
	}
	hasNamespace := own.Namespace == manager.Namespace || own.Namespace == "" || manager.Namespace == ""
	return own.Kind == manager.Kind && own.Name == manager.Name && hasNamespace
}
