package gatewayapi

import (
	"cmp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/version"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// dropUnreadKinds leaves out the objects of kinds that istiod does not read because
// of what the cluster has for a definition of them (GWA-14).
func (t *translation) dropUnreadKinds() {
	why := map[string]string{}
	for kind, crd := range t.CRDs {
		why[kind] = t.unreadRelease(kind, &crd)
		if v := t.readVersion(kind); why[kind] == "" && !slices.Contains(crd.Served, v) {
			why[kind] = "this istiod reads " + kind + "s only at API version " + v +
				", but the Kubernetes API server serves only " + strings.Join(crd.Served, ", ")
			t.out.Gaps = append(t.out.Gaps,
				result.Gap{Kind: result.Unmodelled, Object: result.Ref{Kind: kind}, All: true, Text: why[kind] + ", so they are ignored"})
		}
	}
	t.Objects = slices.DeleteFunc(slices.Clone(t.Objects), func(o *snapshot.Routing) bool {
		kind := strings.TrimSuffix(o.Kind, "."+gw.GroupName)
		if why[kind] != "" {
			t.idle(&o.Meta, "", "GWA-14", false, why[kind])
		}
		return why[kind] != ""
	})
}

// readVersion is the version of a kind that istiod asks the API server for (Istio
// pkg/config/schema/gvr).
func (t *translation) readVersion(kind string) string {
	b := &t.Behaviours
	for _, read := range []struct {
		kinds  []string
		stable bool
		before string
	}{
		{[]string{"GatewayClass", "Gateway", httpRoute}, b.StableGateways, "v1beta1"},
		{[]string{"ReferenceGrant"}, false, "v1beta1"},
		{[]string{tlsRoute}, b.StableTLS, "v1alpha2"},
		{[]string{tcpRoute}, b.StableTCP, "v1alpha2"},
		{[]string{"BackendTLSPolicy"}, b.StableBackendTLS, "v1alpha3"},
	} {
		if slices.Contains(read.kinds, kind) && !read.stable {
			return read.before
		}
	}
	return "v1"
}

// unreadRelease says why istiod reads no kind of a release; empty: it does (Istio
// pkg/config/schema/gatewayapi, before 1.31 pkg/kube/kclient/crdwatcher.go).
func (t *translation) unreadRelease(kind string, crd *snapshot.CRD) string {
	b := &t.Behaviours
	first := ""
	switch {
	case kind == grpcRoute:
		first = "1.1"
	case kind == "BackendTLSPolicy" && b.StableBackendTLS:
		first = "1.4"
	case kind == tlsRoute && b.StableTLS:
		first = "1.5"
	case kind == tcpRoute && b.StableTCP:
		first = "1.6"
	default:
		return ""
	}
	if isFromRelease(crd, first) {
		return ""
	}
	return "the cluster's " + kind + " CRD is from release " + cmp.Or(crd.Release,
		"unknown") + " of the Gateway API, but this istiod requires " + first + " or later"
}

// isFromRelease reports whether a CRD is from some release or a later one. A release candidate counts as the release.
func isFromRelease(crd *snapshot.CRD, first string) bool {
	release, err := version.ParseGeneric(crd.Release)
	return err == nil && release.AtLeast(version.MustParseGeneric(first))
}

// hasStandardRetries reports whether a kind's CRD has retry in the standard channel, with a default number of attempts.
func (t *translation) hasStandardRetries(kind string) bool {
	crd := t.CRDs[kind]
	return isFromRelease(&crd, "1.7")
}

// keepsRetries reports whether the API server keeps the retry field of a kind.
func (t *translation) keepsRetries(kind string) bool {
	return t.CRDs[kind].Channel != "standard" || t.hasStandardRetries(kind)
}

// defaultAttempts is the API server's default if it has one, and otherwise istiod's.
func (t *translation) defaultAttempts(kind string) int {
	if t.hasStandardRetries(kind) {
		return 1
	}
	return 2
}
