package snapshot

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/gateway-api/pkg/consts"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
)

// Caller is a resource that makes the API server, Flagger or Prometheus send requests: a webhook configuration, an APIService,
// a CRD with a conversion webhook, a Canary, a PodMonitor or a ServiceMonitor. A Prometheus resource is a Caller without targets.
type Caller struct {
	Meta
	Targets []CallerTarget `json:",omitempty"`
	// Selector selects the pods or Services of a monitor, in these namespaces. "*" means all namespaces.
	Selector   *metav1.LabelSelector `json:",omitempty"`
	Namespaces []string              `json:",omitempty"`
	// ScrapeClass is the class that a monitor names, and ScrapeClasses are those that a Prometheus defines.
	// A snapshot of format 19 or less lacks both.
	ScrapeClass   string        `json:"-"`
	ScrapeClasses []ScrapeClass `json:"-"`
}

// ScrapeClass has settings that the Prometheus Operator merges into monitors.
type ScrapeClass struct {
	Name                    string
	Default, HasCertificate bool
}

// Relabeling is a rule of a monitor, with Prometheus's defaults and an action in lowercase. Only a filter keeps its Regex.
type Relabeling struct {
	Action, TargetLabel, Separator, Regex string
	SourceLabels                          []string
}

// SetsPath reports whether a relabeling changes the path of the scrape.
func (r Relabeling) SetsPath() bool { return r.TargetLabel == "__metrics_path__" }

// Filters reports whether a relabeling can drop a target.
func (r Relabeling) Filters() bool {
	return strings.HasPrefix(r.Action, "keep") || strings.HasPrefix(r.Action, "drop")
}

// CallerTarget is a Service that the API server calls, or a port that Prometheus scrapes.
type CallerTarget struct {
	Probe                     // Field is in the Caller
	Namespace, Service string `json:",omitempty"` // not for Prometheus
	// ServicePort and ContainerPort are port names. They replace Probe.Port, which is a container port for a monitor.
	ServicePort, ContainerPort string `json:",omitempty"`
	// Filtered is true if relabelings keep only some targets, or set the path. A snapshot of format 18 or less lacks such targets.
	Filtered bool `json:",omitempty"`
	// Relabelings are set for a Filtered target, except in a snapshot of format 19.
	Relabelings []Relabeling `json:"-"`
	// FailurePolicy is Fail if the API server needs the Service. It is empty for other clients, and in a snapshot of format 20 or less.
	FailurePolicy admissionv1.FailurePolicyType `json:"-"`
}

const (
	metricsPath = "/metrics"
	webhookPort = 443
)

// callerObject has the fields that are read of all kinds of callers.
type callerObject struct {
	Metadata metav1.ObjectMeta
	Webhooks []struct {
		ClientConfig  clientConfig
		FailurePolicy *admissionv1.FailurePolicyType
	}
	Spec struct {
		Service    *admissionv1.ServiceReference
		Conversion struct {
			Strategy string
			Webhook  struct{ ClientConfig clientConfig }
		}

		Group    string
		Names    struct{ Kind string }
		Versions []struct {
			Name   string
			Served bool
		}

		Selector          *metav1.LabelSelector
		NamespaceSelector struct {
			Any        bool
			MatchNames []string
		}
		Endpoints, PodMetricsEndpoints []monitorEndpoint

		ScrapeClass   string
		ScrapeClasses []struct {
			Name      string
			Default   bool
			TLSConfig scrapeTLS
		}
	}
}

type clientConfig struct{ Service *admissionv1.ServiceReference }

type monitorEndpoint struct {
	Port, Path, Scheme string
	PortNumber         int
	TargetPort         intstr.IntOrString
	TLSConfig          scrapeTLS
	Relabelings        []writtenRelabeling
}

type scrapeTLS struct {
	CertFile any
	Cert     map[string]any
}

func (t scrapeTLS) hasCertificate() bool { return t.CertFile != nil || len(t.Cert) > 0 }

// path omits the relabelings that depend on a target's labels.
func (e *monitorEndpoint) path() string {
	path := cmp.Or(e.Path, metricsPath)
	for _, r := range e.Relabelings {
		if r.withDefaults().SetsPath() && len(r.SourceLabels) == 0 && strings.HasPrefix(r.Replacement, "/") {
			path = r.Replacement
		}
	}
	return path
}

type writtenRelabeling struct {
	Action, TargetLabel, Replacement string
	SourceLabels                     []string
	Separator                        *string
	Regex                            any // an unquoted true or number is no string
}

func (r writtenRelabeling) withDefaults() Relabeling {
	rule := Relabeling{strings.ToLower(r.Action), r.TargetLabel, ptr.Deref(r.Separator, ";"), "(.*)", r.SourceLabels}
	if r.Regex != nil && rule.Filters() {
		rule.Regex = cmp.Or(fmt.Sprint(r.Regex), rule.Regex)
	}
	if !slices.ContainsFunc(r.SourceLabels, storedLabel.MatchString) {
		rule.Regex = credential.MaskExpression(rule.Regex)
	}
	return rule
}

// storedLabel matches the labels of a target whose values a snapshot has. Others, such as annotations, can be credentials.
var storedLabel = regexp.MustCompile(`^__meta_kubernetes_((pod|service)_label_|namespace$|service_name$)`)

// rewrites reports whether a relabeling changes the address or scheme of the scrape.
func (r writtenRelabeling) rewrites() bool {
	return r.TargetLabel == "__address__" || r.TargetLabel == "__scheme__"
}

// addCaller keeps an object if it makes the API server or Prometheus send requests.
// It also records the Gateway API release of a CRD.
func (b *Builder) addCaller(u *unstructured.Unstructured, src result.Source) bool {
	var o callerObject
	text, err := u.MarshalJSON()
	if err != nil || json.Unmarshal(text, &o) != nil { // the API server rejects it
		return false
	}
	var c Caller
	switch spec := &o.Spec; u.GetKind() {
	case "ValidatingWebhookConfiguration":
		for i, hook := range o.Webhooks {
			c.addService(webhookField(i), hook.ClientConfig.Service, hook.FailurePolicy)
		}
	case "APIService":
		c.addService("spec.service", spec.Service, nil)
	case "CustomResourceDefinition":
		b.addGatewayCRD(&o)
		if spec.Conversion.Strategy == "Webhook" {
			c.addService("spec.conversion.webhook.clientConfig.service", spec.Conversion.Webhook.ClientConfig.Service, nil)
		}
	case "Canary":
		c.addCanaryWebhooks(u)
	case "PodMonitor":
		c.addEndpoints(&o, "spec.podMetricsEndpoints", spec.PodMetricsEndpoints)
	case "ServiceMonitor":
		c.addEndpoints(&o, "spec.endpoints", spec.Endpoints)
	case "Prometheus":
		for _, class := range spec.ScrapeClasses {
			c.ScrapeClasses = append(c.ScrapeClasses, ScrapeClass{class.Name, class.Default, class.TLSConfig.hasCertificate()})
		}
	}
	return b.keepCaller(u.GetKind(), &o.Metadata, src, &c)
}

func (b *Builder) addMutatingWebhook(o *admissionv1.MutatingWebhookConfiguration, src result.Source) bool {
	var c Caller
	for i := range o.Webhooks {
		c.addService(webhookField(i), o.Webhooks[i].ClientConfig.Service, o.Webhooks[i].FailurePolicy)
	}
	return b.keepCaller("MutatingWebhookConfiguration", &o.ObjectMeta, src, &c)
}

func webhookField(i int) string { return indexed("webhooks", i) + ".clientConfig.service" }

func indexed(field string, i int) string { return field + "[" + strconv.Itoa(i) + "]" }

func (b *Builder) keepCaller(kind string, m *metav1.ObjectMeta, src result.Source, c *Caller) bool {
	if len(c.Targets) == 0 && kind != "Prometheus" {
		return false
	}
	if c.Meta = b.metaOf(kind, m, src); c.FromAPIServer() {
		c.Namespace = ""
	}
	b.snap.Callers = append(b.snap.Callers, *c)
	return true
}

// FromAPIServer reports whether the API server sends the requests. Otherwise, Flagger or Prometheus does.
func (c *Caller) FromAPIServer() bool {
	return c.Kind != "PodMonitor" && c.Kind != "ServiceMonitor" && c.Kind != "Prometheus" && c.Kind != "Canary"
}

func (c *Caller) addService(field string, ref *admissionv1.ServiceReference, policy *admissionv1.FailurePolicyType) {
	if ref == nil || ref.Name == "" {
		return
	}
	target := CallerTarget{Namespace: ref.Namespace, Service: ref.Name, FailurePolicy: ptr.Deref(policy, admissionv1.Fail)}
	target.Probe = httpProbe("https", int(ptr.Deref(ref.Port, webhookPort)), ptr.Deref(ref.Path, "/"))
	target.Field = field
	c.Targets = append(c.Targets, target)
}

// addEndpoints skips the endpoints whose requests are not known: those with a client certificate, which can be the mesh's,
// and those whose targets are rewritten.
func (c *Caller) addEndpoints(o *callerObject, field string, endpoints []monitorEndpoint) {
	c.Selector, c.Namespaces = cmp.Or(o.Spec.Selector, &metav1.LabelSelector{}), o.Spec.NamespaceSelector.MatchNames
	c.ScrapeClass = o.Spec.ScrapeClass
	if o.Spec.NamespaceSelector.Any {
		c.Namespaces = []string{"*"}
	} else if len(c.Namespaces) == 0 {
		c.Namespaces = []string{o.Metadata.Namespace}
	}
	for i, e := range endpoints {
		if slices.ContainsFunc(e.Relabelings, writtenRelabeling.rewrites) || e.TLSConfig.hasCertificate() {
			continue
		}
		target := CallerTarget{Probe: httpProbe(e.Scheme, 0, e.path())}
		switch {
		case e.Port == "":
			target.Port, target.ContainerPort = cmp.Or(e.PortNumber, int(e.TargetPort.IntVal)), e.TargetPort.StrVal
		case field == "spec.endpoints":
			target.ServicePort = e.Port
		default:
			target.ContainerPort = e.Port
		}
		target.Field = indexed(field, i)
		var rules []Relabeling
		for _, r := range e.Relabelings {
			rules = append(rules, r.withDefaults())
		}
		if slices.ContainsFunc(rules, Relabeling.Filters) || slices.ContainsFunc(rules, Relabeling.SetsPath) {
			target.Filtered = true
			target.Relabelings = rules
		}
		c.Targets = append(c.Targets, target)
	}
}

func (b *Builder) addGatewayCRD(o *callerObject) {
	annotations := o.Metadata.Annotations
	crd := CRD{Release: annotations[consts.BundleVersionAnnotation], Channel: annotations[consts.ChannelAnnotation]}
	for _, version := range o.Spec.Versions {
		if version.Served {
			crd.Served = append(crd.Served, version.Name)
		}
	}
	kind := o.Spec.Names.Kind
	if o.Spec.Group != gatewayv1.GroupName || crd.Release == "" || len(crd.Served) == 0 || kind != "Gateway" && NewRoutingSpec(kind) == nil {
		return
	}
	if b.snap.CRDs == nil {
		b.snap.CRDs = map[string]CRD{}
	}
	slices.Sort(crd.Served)
	b.snap.CRDs[kind] = crd
}
