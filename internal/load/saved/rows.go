package saved

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"
	corev1 "k8s.io/api/core/v1"
	flowcontrolv1 "k8s.io/api/flowcontrol/v1"
	k8snetworkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/migrate"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// mesh describes one cluster: its lists in the order of the format, whatever
// that of Snapshot.Tables is. A new list needs a new format; TestEveryFieldComesBack
// fails for one that is missing here.
func (c *coder) mesh(m *Mesh) {
	s := m.Snapshot
	if c.format < 19 {
		s.PredatesFormat19 = true
	} else {
		c.row(&s.PredatesFormat19)
	}
	overrides(c, &s.Overrides)
	c.word(&s.Partial)
	list(c, &s.Gaps, gap)
	list(c, &m.Diagnostics, diagnostic)
	list(c, &s.Namespaces, func(c *coder, v *snapshot.Namespace) { c.row(&v.Meta, &v.Implied) })
	list(c, &s.Nodes, func(c *coder, v *snapshot.Node) {
		c.row(&v.Meta)
		if c.format >= 4 {
			c.row(&v.CPU, &v.Memory)
		}
		if c.format >= 7 {
			c.row(&v.Processors, &v.Unschedulable)
			list(c, &v.Taints, func(c *coder, t *corev1.Taint) { c.row(t) })
		}
	})
	list(c, &s.Services, func(c *coder, v *snapshot.Config[*corev1.ServiceSpec]) {
		c.row(&v.Meta)
		optional(c, &v.Spec, func(c *coder, spec *corev1.ServiceSpec) { c.row(spec) })
	})
	byName(c, &s.Balancers, func(c *coder, v *[]string) { list(c, v, (*coder).text) })
	list(c, &s.Slices, slice)
	list(c, &s.Pods, pod)
	list(c, &s.Workloads, workload)
	list(c, &s.ConfigMaps, func(c *coder, v *snapshot.ConfigMap) {
		c.row(&v.Meta, &v.Data)
		if c.format >= 2 {
			c.row(&v.MeshLine, &v.NetworksLine)
		}
	})
	list(c, &s.Istiods, istiod)
	list(c, &s.Webhooks, webhook)
	list(c, &s.ServiceEntries, serviceEntry)
	list(c, &s.EnvoyFilters, func(c *coder, v *snapshot.EnvoyFilter) { config(c, &v.Config) })
	configs(c, &s.WorkloadEntries)
	configs(c, &s.WorkloadGroups)
	configs(c, &s.DestinationRules)
	configs(c, &s.VirtualServices)
	configs(c, &s.Gateways)
	configs(c, &s.Sidecars)
	configs(c, &s.ProxyConfigs)
	configs(c, &s.PeerAuthentications)
	configs(c, &s.RequestAuthentications)
	configs(c, &s.AuthorizationPolicies)
	configs(c, &s.Telemetries)
	configs(c, &s.WasmPlugins)
	truths(c, &s.Unhealthy)
	if c.format >= 3 {
		list(c, &s.Routing, routing)
	}
	if c.format >= 5 {
		byName(c, &s.CRDs, func(c *coder, v *snapshot.CRD) { c.row(&v.Release, &v.Channel, &v.Served) })
		list(c, &s.Scalers, scaler)
		list(c, &s.Budgets, func(c *coder, v *snapshot.Budget) {
			c.row(&v.Meta)
			optional(c, &v.Selector, func(c *coder, s *metav1.LabelSelector) { c.row(s) })
			c.row(&v.MinAvailable, &v.MaxUnavailable)
		})
	}
	if c.format >= 6 {
		list(c, &s.FlowSchemas, func(c *coder, v *snapshot.Config[*flowcontrolv1.FlowSchemaSpec]) {
			c.row(&v.Meta)
			optional(c, &v.Spec, func(c *coder, spec *flowcontrolv1.FlowSchemaSpec) { c.row(spec) })
		})
		list(c, &s.PriorityLevels, func(c *coder, v *snapshot.Config[*flowcontrolv1.PriorityLevelConfigurationSpec]) {
			c.row(&v.Meta)
			optional(c, &v.Spec, func(c *coder, spec *flowcontrolv1.PriorityLevelConfigurationSpec) { c.row(spec) })
		})
	}
	if c.format >= 7 {
		keys(c, &s.Elsewhere)
		list(c, &s.Ranges, func(c *coder, v *snapshot.Config[*corev1.LimitRangeSpec]) {
			c.row(&v.Meta)
			optional(c, &v.Spec, func(c *coder, spec *corev1.LimitRangeSpec) { c.row(spec) })
		})
	}
	list(c, &s.Unmodelled, func(c *coder, v *snapshot.Unmodelled) {
		c.row(&v.Meta)
		if c.format >= 3 {
			c.row(long(&v.Spec))
		}
	})
	appConfigs(c, s)
	if c.format < 11 {
		s.EdgeAnnotationsUnread = true
	} else {
		c.row(&s.EdgeAnnotationsUnread)
	}
	if c.format < 9 {
		s.NetworkPoliciesUnread = true
		return
	}
	list(c, &s.InvalidCABundles, func(c *coder, v *snapshot.InvalidCABundle) {
		c.row(&v.Meta)
		if c.format >= 12 {
			c.row(&v.Empty)
		}
	})
	list(c, &s.UnusedCABundles, func(c *coder, v *snapshot.UnusedCABundle) { c.row(&v.Meta, &v.Missing) })
	c.row(&s.NetworkPoliciesUnread)
	list(c, &s.NetworkPolicies, func(c *coder, v *snapshot.NetworkPolicy) {
		c.row(&v.Meta)
		optional(c, &v.Spec, func(c *coder, spec *k8snetworkingv1.NetworkPolicySpec) { c.row(spec) })
	})
	if c.format >= 10 {
		list(c, &s.Callers, caller)
	}
	if c.format >= 15 {
		list(c, &s.Generators, func(c *coder, v *snapshot.Generator) { c.row(&v.Meta, long(&v.Spec)) })
	}
	credentials(c, s)
}

func routing(c *coder, v *snapshot.Routing) {
	c.row(&v.Meta)
	if c.format >= 9 {
		c.row(&v.Address)
	}
	if !c.reading() {
		text, err := json.Marshal(v.Spec)
		c.fail(err)
		c.bytes(text)
		return
	}
	text := c.bytes(nil)
	if v.Spec = snapshot.NewRoutingSpec(v.Kind); v.Spec == nil {
		c.fail(fmt.Errorf("the snapshot contains an unknown resource kind %q", v.Kind))
	} else if c.err == nil {
		c.fail(json.Unmarshal(text, v.Spec))
	}
}

// long is a text that hardly any two rows share; the others are words.
type long = *text

type text string

// row codes fields one after the other, each by its type.
func (c *coder) row(fields ...any) {
	for _, field := range fields {
		switch v := field.(type) {
		case *string:
			c.word(v)
		case long:
			c.text((*string)(v))
		case *bool:
			c.bool(v)
		case **bool:
			c.flag(v)
		case *int:
			c.int(v)
		case *int64:
			c.int64(v)
		case *map[string]string:
			c.set(v)
		case *[]string:
			list(c, v, (*coder).word)
		case *[]snapshot.EnvVar:
			list(c, v, func(c *coder, e *snapshot.EnvVar) { c.row(&e.Name, &e.Value, &e.From) })
		case *result.Source:
			c.row(&v.File, &v.Line)
		case *result.Ref:
			c.row(&v.Kind, &v.Namespace, long(&v.Name), &v.Source)
			c.cluster(&v.Cluster)
		case *snapshot.OwnerRef:
			c.row(&v.Kind, &v.Name)
		case *snapshot.Meta:
			c.row(&v.Kind, &v.Namespace, long(&v.Name), &v.Labels, &v.Annotations, &v.Created, long(&v.ResourceVersion), &v.Source)
			c.cluster(&v.Cluster)
			c.ownership(&v.Ownership)
			knownSet(c, 12, &v.ProviderAnnotations)
			knownSet(c, 20, &v.DiscoveredAnnotations)
			c.managedBy(&v.ManagedBy)
			c.provenance(&v.Provenance)
			c.prunable(&v.Prunable)
			c.layout(&v.Layout)
		case message:
			c.kubernetes(v)
		default:
			panic(fmt.Sprintf("snapshots cannot store a field of type %T", field))
		}
	}
}

// knownSet codes a map that older formats lack, and that is nil only if its content is unknown.
func knownSet(c *coder, since byte, m *map[string]string) {
	if c.format < since {
		return
	}
	isKnown := *m != nil
	c.row(&isKnown)
	if !isKnown {
		return
	}
	c.row(m)
	if *m == nil {
		*m = map[string]string{}
	}
}

func gap(c *coder, g *result.Gap) {
	c.row((*string)(&g.Kind), &g.Object)
	list(c, &g.Proxies, (*coder).text)
	c.row(&g.All, long(&g.Text))
	if c.format >= 2 {
		c.row(&g.Counted, long(&g.Side))
	}
	if c.format >= 5 {
		c.row(&g.Beside)
	}
	if c.format >= 9 {
		c.row((*string)(&g.Blocks))
	}
	if c.format >= 12 {
		c.row((*string)(&g.Code), long(&g.Field))
	}
}

func diagnostic(c *coder, d *result.Diagnostic) {
	c.row(&d.Source, &d.Object, long(&d.Text), &d.Kept)
	if c.format >= 2 {
		c.row(long(&d.Side))
	}
}

func overrides(c *coder, o *snapshot.Overrides) {
	c.row(&o.IstioVersion, long(&o.MeshConfigYAML), &o.Env, &o.Revision, &o.KeySetBytes)
	if c.format >= 2 {
		c.row(&o.MeshConfigFrom)
	}
	if c.format >= 22 {
		c.row(&o.MeshSettings)
	}
	if c.format >= 23 {
		versions := migrate.ResolveVersions(o)
		c.row(&versions.Default, &versions.Specified)
		versions.Keep(o)
	}
}

// configs codes a list of one of Istio's kinds.
func configs[M any, S interface {
	*M
	proto.Message
}](c *coder, v *[]snapshot.Config[S]) {
	list(c, v, config[M, S])
}

func config[M any, S interface {
	*M
	proto.Message
}](c *coder, v *snapshot.Config[S]) {
	c.row(&v.Meta)
	spec := (*M)(v.Spec)
	optional(c, &spec, func(c *coder, m *M) { c.proto(S(m)) })
	v.Spec = S(spec)
}

func serviceEntry(c *coder, v *snapshot.ServiceEntry) {
	config[networking.ServiceEntry](c, &v.Config)
	list(c, &v.Allocated, func(c *coder, a *snapshot.AllocatedAddress) { c.row(&a.Host, long(&a.Address)) })
}

func truths(c *coder, v *map[string]bool) {
	var set map[string]string
	if *v != nil {
		set = map[string]string{}
	}
	for key := range *v {
		set[key] = ""
	}
	c.set(&set)
	if !c.reading() || set == nil {
		return
	}
	*v = map[string]bool{}
	for key := range set {
		(*v)[key] = true
	}
}

// keys codes a set of objects' names, sorted.
func keys(c *coder, v *map[snapshot.Key]bool) {
	var names []snapshot.Key
	if *v != nil {
		names = slices.AppendSeq([]snapshot.Key{}, maps.Keys(*v))
		slices.SortFunc(names, snapshot.Key.Compare)
	}
	list(c, &names, func(c *coder, k *snapshot.Key) { c.row(&k.Kind, &k.Namespace, &k.Name) })
	if !c.reading() || names == nil {
		return
	}
	*v = map[snapshot.Key]bool{}
	for _, k := range names {
		(*v)[k] = true
	}
}

// byName codes a map, sorted.
func byName[V any](c *coder, v *map[string]V, one func(*coder, *V)) {
	type entry struct {
		name  string
		value V
	}
	var entries []entry
	if *v != nil {
		entries = []entry{}
	}
	for _, key := range slices.Sorted(maps.Keys(*v)) {
		entries = append(entries, entry{key, (*v)[key]})
	}
	list(c, &entries, func(c *coder, e *entry) {
		c.text(&e.name)
		one(c, &e.value)
	})
	if !c.reading() || entries == nil {
		return
	}
	*v = map[string]V{}
	for _, e := range entries {
		(*v)[e.name] = e.value
	}
}

func workload(c *coder, w *snapshot.Workload) {
	c.row(&w.Meta, &w.Owner, &w.Replicas, &w.PodLabels)
	optional(c, &w.Template, pod)
	if c.format >= 12 {
		sharedOptional(c, &w.Mentions, keyMentions, mentions)
	}
	if c.format >= 8 {
		c.row(&w.Written)
	}
	if c.format >= 10 {
		isKnown := w.Untraced != nil
		if c.row(&isKnown, &w.Untraced); isKnown && w.Untraced == nil {
			w.Untraced = map[string]string{}
		}
	}
	if c.format >= 14 {
		c.row(&w.ManualRollout)
	}
	if c.format >= 16 {
		c.row(&w.SelectedIstioLabels)
	}
	if c.format >= 19 {
		c.row(&w.Restarted)
	}
	if c.format >= 19 {
		c.row(&w.Schedule.Cron, &w.Schedule.TimeZone, &w.Schedule.Suspended)
	}
}

func istiod(c *coder, i *snapshot.Istiod) {
	c.row(&i.Meta, &i.PodLabels, &i.Image, &i.Args, &i.Env, &i.Replicas, &i.Resources)
	if c.format >= 4 {
		c.row(&i.MaxSurge, &i.MaxUnavailable)
	}
	if c.format >= 6 {
		c.row(&i.ServiceAccount)
	}
	if c.format >= 7 {
		c.row(&i.Pod)
	}
	if c.format >= 10 {
		c.row(&i.TrustedZtunnels)
	}
}

func scaler(c *coder, v *snapshot.Scaler) {
	c.row(&v.Meta, &v.Target, &v.Least, &v.Most, &v.Made, &v.Settles)
	list(c, &v.On, func(c *coder, m *snapshot.Measure) { c.row(&m.Of, &m.Target) })
}

func webhook(c *coder, w *snapshot.Webhook) {
	c.row(&w.Meta)
	selector := func(c *coder, s *metav1.LabelSelector) { c.row(s) }
	list(c, &w.Webhooks, func(c *coder, r *snapshot.WebhookRule) {
		c.row(long(&r.Name))
		optional(c, &r.NamespaceSelector, selector)
		optional(c, &r.ObjectSelector, selector)
		c.row(&r.ServiceNamespace, &r.ServiceName)
	})
}

func pod(c *coder, p *snapshot.Pod) {
	c.row(&p.Meta, &p.Owner, &p.Generated, &p.Node, &p.ServiceAccount)
	list(c, &p.IPs, (*coder).text)
	c.row(&p.Phase, &p.Ready, &p.Terminating, &p.HostNetwork, long(&p.Hostname), &p.Subdomain)
	shared(c, &p.Ports, func() []byte { return portsKey(p.Ports) }, ports)
	shared(c, &p.Proxy, func() []byte { return proxyKey(p.Proxy) }, func(c *coder, v **snapshot.ProxyContainer) { optional(c, v, proxy) })
	c.row(&p.Assumed)
	if c.format >= 12 {
		sharedOptional(c, &p.Mentions, keyMentions, mentions)
	}
	if c.format >= 10 {
		sharedOptional(c, &p.Startup, keyStartup, podStartup)
		sharedOptional(c, &p.Checks, keyChecks, podChecks)
		sharedOptional(c, &p.ProxyLimits, keyLimits, proxyLimits)
	}
}

func proxyLimits(c *coder, l *snapshot.ProxyLimits) {
	c.row(&l.CPU, &l.Memory, &l.CPUOrigin, &l.MemoryOrigin)
}

func ports(c *coder, v *[]snapshot.ContainerPort) {
	list(c, v, func(c *coder, p *snapshot.ContainerPort) {
		c.row(&p.Name, &p.Port, &p.Protocol, &p.Container)
		if c.format >= 12 {
			c.row(&p.NativeSidecar)
		}
	})
}

func proxy(c *coder, p *snapshot.ProxyContainer) { c.row(&p.Image, &p.Args, &p.Env, &p.Native) }

func slice(c *coder, s *snapshot.EndpointSlice) {
	c.row(&s.Meta, &s.Service, &s.AddressType, &s.Assumed)
	list(c, &s.Ports, func(c *coder, p *snapshot.SlicePort) { c.row(&p.Name, &p.Protocol, &p.AppProtocol, &p.Port) })
	list(c, &s.Endpoints, func(c *coder, e *snapshot.SliceEndpoint) {
		list(c, &e.Addresses, (*coder).text)
		c.row(&e.Ready, &e.Serving, &e.Terminating, long(&e.Hostname), &e.Node, &e.Zone, &e.TargetKind, &e.TargetNamespace, long(&e.TargetName))
	})
}
