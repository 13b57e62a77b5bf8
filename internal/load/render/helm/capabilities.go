package helm

import (
	"bytes"
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/chart/common"
	chartv2 "helm.sh/helm/v4/pkg/chart/v2"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// KubeVersion is the Kubernetes version that charts see unless the release specifies one.
const KubeVersion = "v1.37.0"

// servedAPIs are the APIs that charts commonly test for, in a cluster with Istio and the Gateway API.
var servedAPIs = []struct{ group, versions, kinds string }{
	{"networking.istio.io", "v1 v1beta1 v1alpha3", "DestinationRule Gateway ServiceEntry Sidecar VirtualService WorkloadEntry WorkloadGroup"},
	{"networking.istio.io", "v1alpha3", "EnvoyFilter"},
	{"networking.istio.io", "v1beta1", "ProxyConfig"},
	{"security.istio.io", "v1 v1beta1", "AuthorizationPolicy PeerAuthentication RequestAuthentication"},
	{"telemetry.istio.io", "v1 v1alpha1", "Telemetry"},
	{"extensions.istio.io", "v1alpha1", "WasmPlugin"},
	{"gateway.networking.k8s.io", "v1", "BackendTLSPolicy Gateway GatewayClass GRPCRoute HTTPRoute"},
	{"gateway.networking.k8s.io", "v1", "ListenerSet ReferenceGrant TCPRoute TLSRoute"},
	{"gateway.networking.k8s.io", "v1beta1", "Gateway GatewayClass HTTPRoute ReferenceGrant"},
	{"gateway.networking.k8s.io", "v1alpha2", "TCPRoute TLSRoute"},
	{"", "v1", "ConfigMap Endpoints Namespace PersistentVolumeClaim Pod Secret Service ServiceAccount"},
	{"admissionregistration.k8s.io", "v1", "MutatingWebhookConfiguration ValidatingAdmissionPolicy ValidatingWebhookConfiguration"},
	{"apiextensions.k8s.io", "v1", "CustomResourceDefinition"},
	{"apps", "v1", "DaemonSet Deployment ReplicaSet StatefulSet"},
	{"discovery.k8s.io", "v1", "EndpointSlice"},
	{"rbac.authorization.k8s.io", "v1", "ClusterRole ClusterRoleBinding Role RoleBinding"},
	{"autoscaling", "v1 v2", "HorizontalPodAutoscaler"},
	{"batch", "v1", "CronJob Job"},
	{"networking.k8s.io", "v1", "Ingress IngressClass NetworkPolicy"},
	{"policy", "v1", "PodDisruptionBudget"},
}

func (r *Request) capabilities() (*common.Capabilities, error) {
	version, err := common.ParseKubeVersion(cmp.Or(r.KubeVersion, KubeVersion))
	if err != nil {
		return nil, err
	}
	out := common.DefaultCapabilities.Copy()
	out.KubeVersion = *version
	// Helm's defaults include alpha and beta versions of built-in APIs, which clusters do not serve by default.
	out.APIVersions = slices.DeleteFunc(slices.Clone(out.APIVersions), func(api string) bool {
		return strings.Contains(api, "alpha") || strings.Contains(api, "beta")
	})
	out.APIVersions = append(out.APIVersions, r.APIVersions...)
	for _, api := range servedAPIs {
		for version := range strings.FieldsSeq(api.versions) {
			out.APIVersions = append(out.APIVersions, path.Join(api.group, version))
			for kind := range strings.FieldsSeq(api.kinds) {
				out.APIVersions = append(out.APIVersions, path.Join(api.group, version, kind))
			}
		}
	}
	return out, nil
}

// ChartFacts describe how a chart and its enabled dependencies relate to the cluster.
// An API is GROUP/VERSION or GROUP/VERSION/KIND.
type ChartFacts struct {
	UnknownAPIs     []string // that templates appear to test for, and that the request does not serve
	DefinedAPIs     []string // by the crds directories
	TestsForUpgrade bool
	Switches        []string // the values that templates read and whose names suggest that they enable something; not those of subcharts
}

var (
	quotedAPI     = regexp.MustCompile(`"([a-z0-9-]+(?:\.[a-z0-9-]+)+/v\d\w*(?:/[A-Z]\w*)?)"`)
	readsAPIs     = regexp.MustCompile(`(?i)\.APIVersions`)
	switchValue   = regexp.MustCompile(`\.Values\.((?:\w+\.)*\w*(?:[eE]nabled?|[iI]nstall|[dD]eploy))\b(?:[^.]|$)`)
	readsRevision = regexp.MustCompile(`Release\.(IsUpgrade|IsInstall)`)
)

func (f *ChartFacts) add(chart *chartv2.Chart, served common.VersionSet) {
	for _, template := range chart.Templates {
		if chart.IsRoot() {
			for _, match := range switchValue.FindAllSubmatch(template.Data, -1) {
				f.Switches = append(f.Switches, string(match[1]))
			}
		}
		f.TestsForUpgrade = f.TestsForUpgrade || bytes.Contains(template.Data, []byte("Release.Is")) && readsRevision.Match(template.Data)
		if !bytes.Contains(template.Data, []byte("Versions")) || !readsAPIs.Match(template.Data) {
			continue
		}
		for _, match := range quotedAPI.FindAllSubmatch(template.Data, -1) {
			if api := string(match[1]); !served.Has(api) && !slices.Contains(f.UnknownAPIs, api) {
				f.UnknownAPIs = append(f.UnknownAPIs, api)
			}
		}
	}
	for _, file := range chart.Files {
		if strings.HasPrefix(file.Name, "crds/") {
			for _, doc := range source.Cut(file.Name, file.Data) {
				doc.Kind = "CustomResourceDefinition"
				f.DefinedAPIs = append(f.DefinedAPIs, DefinedAPIs(doc)...)
			}
		}
	}
	for _, subchart := range chart.Dependencies() {
		f.add(subchart, served)
	}
	slices.Sort(f.UnknownAPIs)
	slices.SortFunc(f.Switches, func(a, b string) int { // top-level switches first
		return cmp.Or(strings.Count(a, ".")-strings.Count(b, "."), strings.Compare(a, b))
	})
	f.Switches = slices.Compact(f.Switches)
}

// DefinedAPIs returns the APIs that a CustomResourceDefinition serves. It returns nil for any other document.
func DefinedAPIs(doc source.Document) (apis []string) {
	if doc.Kind != "CustomResourceDefinition" {
		return nil
	}
	var definition struct {
		Spec struct {
			Group    string
			Names    struct{ Kind string }
			Versions []struct {
				Name   string
				Served bool
			}
		}
	}
	doc.Text = source.DropSchemas(doc.Text)
	_ = doc.Decode(&definition) // an invalid definition serves nothing
	for _, version := range definition.Spec.Versions {
		if api := definition.Spec.Group + "/" + version.Name; version.Served {
			apis = append(apis, api, api+"/"+definition.Spec.Names.Kind)
		}
	}
	return apis
}
