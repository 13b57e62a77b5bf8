package install

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
)

// watchedSetting is a setting that limits no prediction, but whose edit has an unknown effect.
type watchedSetting struct {
	path, value string
	harmless    release.Changes
	reason      string // a sentence
}

// addTo records the setting as an unrendered release, so that diff notices when it changes.
func (s watchedSetting) addTo(r *load.Result, source result.Ref) {
	r.Releases = append(r.Releases, release.Release{
		Object: source, Name: source.Name + "/" + s.path, ControlPlane: true, Harmless: s.harmless,
		Gap:    result.Gap{Kind: result.Unmodelled, Object: source, Text: s.reason},
		Digest: fmt.Sprintf("%x", sha256.Sum256([]byte(s.path+"="+s.value))),
	})
}

// watchDefaultRevision watches the value of the base chart that assigns the Gateways without a revision label
// (Istio pkg/revisions/tag_watcher.go).
func watchDefaultRevision(r *load.Result, installations []*installation) {
	const path = "defaultRevision"
	var source result.Ref
	var value string
	if i := slices.IndexFunc(r.Releases, func(rel release.Release) bool { return rel.Chart == "base" && isIstioChart(&rel) }); i >= 0 {
		source, value = r.Releases[i].Object, text(merge(tree{path: defaultRevision}, r.Releases[i].Values), path)
	} else if i := slices.IndexFunc(installations, func(in *installation) bool { return in.defaultRevision != "" }); i >= 0 {
		source, value = installations[i].source, installations[i].defaultRevision
	}
	if source.IsZero() || !followsDefaultRevision(r.Objects) {
		return
	}
	setting := watchedSetting{
		path: path, value: value, harmless: release.Addition | release.Removal,
		reason: "defaultRevision selects the istiod of each Gateway without an istio.io/rev label, and that move is not modeled.",
	}
	if slices.Equal(istiodRevisions(r.Objects), []string{setting.value}) {
		setting.harmless |= release.Edit
	}
	setting.addTo(r, source)
}

// followsDefaultRevision reports whether neither a label nor the tag "default" assigns one of Istio's Gateways to a revision.
func followsDefaultRevision(objects []load.Object) bool {
	isLabeled := map[string]bool{}
	var namespaces []string // of the Gateways without a label
	for _, o := range objects {
		switch obj := o.Obj.(type) {
		case *admissionv1.MutatingWebhookConfiguration:
			if obj.Labels["istio.io/tag"] == defaultRevision {
				return false
			}
		case *corev1.Namespace:
			isLabeled[obj.Name] = obj.Labels[revisionLabel] != ""
		case *gatewayv1.Gateway:
			if obj.Labels[revisionLabel] == "" && strings.HasPrefix(string(obj.Spec.GatewayClassName), "istio") {
				namespaces = append(namespaces, obj.Namespace)
			}
		}
	}
	return slices.ContainsFunc(namespaces, func(name string) bool { return !isLabeled[name] })
}
