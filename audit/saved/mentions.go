package saved

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

func mentions(c *coder, m *snapshot.Mentions) {
	list(c, &m.Addresses, address)
	c.row(&m.NginxVersion)
	list(c, &m.ConfigMaps, func(c *coder, use *snapshot.ConfigMapUse) { c.row(&use.Name, &use.Key) })
	if c.format >= 14 {
		c.row(&m.ProxyPort)
	}
}

func address(c *coder, a *snapshot.Address) {
	c.row(&a.Host, &a.Scheme, &a.Port, &a.Place, &a.Weak, &a.HostSetting)
}

func appConfigs(c *coder, s *snapshot.Snapshot) {
	if c.format < 12 {
		s.MentionsUnread = true
		return
	}
	c.row(&s.MentionsUnread, &s.MentionsFiltered)
	list(c, &s.AppConfigs, func(c *coder, config *snapshot.AppConfig) {
		c.row(&config.Object, &config.SetsNginxHTTPVersion)
		list(c, &config.Addresses, address)
		list(c, &config.PodTemplates, pod)
		list(c, &config.NginxUpstreams, address)
		if c.format >= 14 {
			c.row(&config.ProxyPort)
		}
	})
	list(c, &s.SecretSources, secretSource)
}

// withMatchedMentions returns a copy of a mesh without the addresses that match no service. They can be any part of a value.
func withMatchedMentions(s *snapshot.Snapshot) *snapshot.Snapshot {
	known, out := knownNamesOf(s), s
	for name, original := range s.Clusters() {
		cluster := *original
		cluster.MentionsFiltered = true
		cluster.Pods, cluster.Workloads = slices.Clone(cluster.Pods), slices.Clone(cluster.Workloads)
		cluster.AppConfigs = slices.Clone(cluster.AppConfigs)
		for i := range cluster.Pods {
			pod := &cluster.Pods[i]
			pod.Mentions = known.filterMentions(pod.Mentions, pod.Namespace)
		}
		for i := range cluster.Workloads {
			w := &cluster.Workloads[i]
			w.Mentions = known.filterMentions(w.Mentions, w.Namespace)
		}
		for i := range cluster.AppConfigs {
			config := &cluster.AppConfigs[i]
			config.Addresses = known.filter(config.Addresses, config.Object.Namespace)
			config.PodTemplates = slices.Clone(config.PodTemplates)
			for j := range config.PodTemplates {
				template := &config.PodTemplates[j]
				template.Mentions = known.filterMentions(template.Mentions, config.Object.Namespace)
			}
			config.NginxUpstreams = known.filter(config.NginxUpstreams, config.Object.Namespace)
		}
		out = out.WithCluster(name, &cluster)
	}
	return out
}

// knownNames has the names that other resources in the file already disclose, whichever istiod reads them.
type knownNames struct {
	exact      map[string]bool // hosts and addresses; a Service is NAME.NAMESPACE
	headless   map[string]bool
	namespaces map[string]bool
	networks   []netip.Prefix
}

func knownNamesOf(s *snapshot.Snapshot) *knownNames {
	k := &knownNames{exact: map[string]bool{}, headless: map[string]bool{}, namespaces: map[string]bool{}}
	var names []string
	for _, cluster := range s.Clusters() {
		for i := range cluster.Namespaces {
			k.namespaces[cluster.Namespaces[i].Name] = true
		}
		for i := range cluster.Services {
			svc := &cluster.Services[i]
			name, ip := svc.Name+"."+svc.Namespace, cmp.Or(svc.Spec, &corev1.ServiceSpec{}).ClusterIP
			if ip == corev1.ClusterIPNone {
				k.headless[name] = true
			}
			k.exact[name], k.exact[ip] = true, true
		}
		for i := range cluster.ServiceEntries {
			spec := cluster.ServiceEntries[i].Spec
			names = append(append(names, spec.GetHosts()...), spec.GetAddresses()...)
		}
		for i := range cluster.VirtualServices {
			names = append(names, cluster.VirtualServices[i].Spec.GetHosts()...)
		}
	}
	for _, name := range names {
		k.exact[strings.ToLower(name)] = true
		if network, err := netip.ParsePrefix(name); err == nil {
			k.networks = append(k.networks, network)
		}
	}
	return k
}

func (k *knownNames) filterMentions(m *snapshot.Mentions, namespace string) *snapshot.Mentions {
	if m == nil {
		return nil
	}
	filtered := *m
	filtered.Addresses = k.filter(m.Addresses, namespace)
	return &filtered
}

func (k *knownNames) filter(addresses []snapshot.Address, namespace string) (kept []snapshot.Address) {
	for _, a := range addresses {
		a.Host = k.match(a, namespace)
		if a.Host != "" {
			kept = append(kept, a)
		}
	}
	return kept
}

// match returns the host to store, or "". A weak address is reduced to the wildcard or headless Service that it matches.
func (k *knownNames) match(a snapshot.Address, namespace string) string {
	_, parent, _ := strings.Cut(a.Host, ".")
	isService := strings.Contains(a.Host+".", ".svc.") || k.namespaces[parent] && (a.Scheme != "" || a.Port != 0 || a.HostSetting) ||
		parent == "" && a.Scheme != ""
	if isService || k.exact[a.Host] || k.exact[a.Host+"."+namespace] {
		return a.Host
	}
	if ip, err := netip.ParseAddr(a.Host); err == nil && slices.ContainsFunc(k.networks, func(p netip.Prefix) bool { return p.Contains(ip) }) {
		return a.Host
	}
	group := ""
	if k.headless[parent] || k.headless[parent+"."+namespace] {
		group = parent
	}
	for ; group == "" && parent != ""; _, parent, _ = strings.Cut(parent, ".") {
		if k.exact["*."+parent] {
			group = "*." + parent
		}
	}
	if group == "" || a.Weak {
		return group
	}
	return a.Host
}
