package snapshot

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// InvalidCABundle is a ConfigMap that a BackendTLSPolicy names as its CA, and that lacks the key ca.crt.
// Only manifests show this, because a cluster's ConfigMaps are only searched for hosts.
type InvalidCABundle struct {
	Meta
	// Empty is true if the ConfigMap has no data. A snapshot of format 11 or less omits such a ConfigMap.
	Empty bool `json:"-"`
}

// UnusedCABundle is a ConfigMap with the key ca.crt that no BackendTLSPolicy names, while a policy in its namespace names a
// ConfigMap with a similar name that the input lacks.
type UnusedCABundle struct {
	Meta
	Missing string // the name in the policy
}

// addCABundle records a candidate without its data. Build drops those that no policy names.
func (b *Builder) addCABundle(o *corev1.ConfigMap, src result.Source) {
	b.hasCA[Key{"ConfigMap", o.Namespace, o.Name}] = o.Data["ca.crt"] != ""
	if o.Data["ca.crt"]+o.Data["cacert"] == "" && !mayBeFilled(o) {
		b.snap.InvalidCABundles = append(b.snap.InvalidCABundles,
			InvalidCABundle{Meta{Kind: "ConfigMap", Namespace: o.Namespace, Name: o.Name, Source: src}, len(o.Data) == 0})
	}
}

// mayBeFilled reports an empty ConfigMap with an annotation or label that might ask a controller to add the data.
func mayBeFilled(o *corev1.ConfigMap) bool {
	isMarked := len(o.Annotations) > 0
	for label := range o.Labels {
		isMarked = isMarked || strings.Contains(label, "inject")
	}
	return len(o.Data) == 0 && isMarked
}

func (s *Snapshot) settleCABundles(hasCA map[Key]bool) {
	used := map[Key]bool{}
	for i := range s.Routing {
		if spec, ok := s.Routing[i].Spec.(*gw.BackendTLSPolicySpec); ok {
			for _, ref := range spec.Validation.CACertificateRefs {
				used[Key{string(ref.Kind), s.Routing[i].Namespace, string(ref.Name)}] = true
			}
		}
	}
	var kept []InvalidCABundle
	for _, bundle := range s.InvalidCABundles {
		if used[bundle.Key()] {
			kept = append(kept, bundle)
		}
	}
	s.InvalidCABundles = kept
	for named := range used {
		if _, present := hasCA[named]; present || named.Kind != "ConfigMap" {
			continue
		}
		for key, valid := range hasCA {
			if valid && !used[key] && key.Namespace == named.Namespace && resembles(key.Name, named.Name) {
				meta := Meta{Kind: key.Kind, Namespace: key.Namespace, Name: key.Name}
				s.UnusedCABundles = append(s.UnusedCABundles, UnusedCABundle{meta, named.Name})
			}
		}
	}
	slices.SortFunc(s.UnusedCABundles, func(a, b UnusedCABundle) int {
		return cmp.Or(compareMeta(&a.Meta, &b.Meta), strings.Compare(a.Missing, b.Missing))
	})
}

func resembles(a, b string) bool {
	return Nearly(a, b) || strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
}
