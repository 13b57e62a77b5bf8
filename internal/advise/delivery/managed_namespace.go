package delivery

import (
	"reflect"

	"github.com/mesh-audit/mesh-audit/internal/resource/reconciler"
)

// Argo CD can derive a Namespace from an Application. A change of that Namespace is an edit of the Application,
// which belongs to another deployer.

const managedNamespaceField = "spec.syncPolicy.managedNamespaceMetadata"

func (o *object) isManagedNamespace() bool {
	controller := o.deployer.Controller
	isFromApplication := controller != nil && controller.Kind == reconciler.ArgoApplication && o.document.Source == controller.Source
	return o.id.Kind == "Namespace" && isFromApplication
}

// field returns the part of its manifest that an object comes from, or "" if that is the whole manifest.
func (o *object) field() string {
	switch {
	case !o.isManagedNamespace():
		return ""
	case o.deployer.isGenerated():
		return "spec.template." + managedNamespaceField + ".labels"
	}
	return managedNamespaceField + ".labels"
}

// isGenerated reports an Application of an ApplicationSet.
func (d *deployer) isGenerated() bool {
	return d.parent != nil && d.parent.Manifest.Kind == "ApplicationSet"
}

func (pl *placer) placeManagedNamespace(c *Change, namespace *object) (*placement, *Refusal) {
	refuse := func(reason string) *Refusal {
		return c.refuse("Its labels are %s in %s. %s", namespace.field(), namespace.document.Source, reason)
	}
	const byHand = "Edit them there as -o yaml describes, and commit that first."
	application := pl.applicationOf(namespace)
	if application == nil || c.Delete || !isRegularFile(application.path) {
		return nil, refuse(byHand)
	}
	f := pl.fileAt(application.path)
	if blocked := pl.cannotWrite(c, application.deployer, f); blocked != nil {
		blocked.Reason = refuse(blocked.Reason).Reason
		return nil, blocked
	}
	at, found := f.find(application)
	if !found || namespaceMetadataOf(f.at(at).fields) == nil {
		return nil, refuse(byHand)
	}
	return &placement{
		Change: c, deployer: namespace.deployer, existing: namespace, application: application,
		methods: []method{{kind: editManifest, file: f, position: at}},
	}, nil
}

// applicationOf returns the Application that defines a Namespace, or nil if an ApplicationSet generates it.
func (inv *inventory) applicationOf(namespace *object) *object {
	if namespace.deployer.isGenerated() {
		return nil
	}
	controller := namespace.deployer.Controller
	for _, d := range filter(namespace.deployer.view.deployers, isSelected) {
		for _, o := range inv.objectsOf(d) {
			if o.id.Kind == "Application" && o.id.Name == controller.Name && o.document.Source == controller.Source {
				return o
			}
		}
	}
	return nil
}

func namespaceMetadataOf(application map[string]any) map[string]any {
	return fieldsAt(fieldsAt(fieldsAt(application, "spec"), "syncPolicy"), "managedNamespaceMetadata")
}

// editFields applies the change to the manifest that defines its object.
func (p *placement) editFields(fields map[string]any) {
	if p.application == nil {
		p.Edit(fields)
	} else if metadata := namespaceMetadataOf(fields); metadata != nil {
		p.Edit(map[string]any{"metadata": metadata})
	}
}

// removeApplicationEdit removes the expected change of a placement's Application.
func (d difference) removeApplicationEdit(p *placement) {
	if p.application == nil {
		return
	}
	id := p.application.document.ID
	expected := (&Change{Edit: p.editFields}).edited(d.before[id])
	if reflect.DeepEqual(expected, d.after[id]) {
		d.remove(id)
	}
}
