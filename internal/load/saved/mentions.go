package saved

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/knownnames"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func mentions(c *coder, m *snapshot.Mentions) {
	list(c, &m.Addresses, address)
	c.row(&m.NginxVersion)
	list(c, &m.ConfigMaps, func(c *coder, use *snapshot.ConfigMapUse) { c.row(&use.Name, &use.Key) })
	if c.format >= 14 {
		c.row(&m.ProxyPort)
	}
	omitsAddresses(c, &m.OmitsAddresses)
}

func omitsAddresses(c *coder, omits *bool) {
	if c.format < 21 {
		*omits = true
		return
	}
	c.row(omits)
}

func address(c *coder, a *snapshot.Address) {
	c.row(&a.Host, &a.Scheme, &a.Port, &a.Place, &a.Weak, &a.HostSetting)
	if c.format >= 16 {
		c.row(&a.URLScheme)
	}
	if c.format >= 19 {
		c.row(&a.FirstPod)
	}
	if c.format >= 21 {
		c.row(&a.Monitors, &a.Setting)
	}
}

func appConfigs(c *coder, s *snapshot.Snapshot) {
	if c.format < 12 {
		s.MentionsUnread = true
		return
	}
	c.row(&s.MentionsUnread)
	if c.format < 21 {
		c.row(new(true)) // all addresses were filtered
	}
	list(c, &s.AppConfigs, func(c *coder, config *snapshot.AppConfig) {
		c.row(&config.Object, &config.SetsNginxHTTPVersion)
		list(c, &config.Addresses, address)
		list(c, &config.PodTemplates, pod)
		list(c, &config.NginxUpstreams, address)
		if c.format >= 14 {
			c.row(&config.ProxyPort)
		}
		omitsAddresses(c, &config.OmitsAddresses)
		if c.format >= 21 {
			c.row(&config.GuessedNamespace)
		}
		if c.format >= 15 {
			list(c, &config.TemplateDetails, func(c *coder, details *snapshot.TemplateDetails) {
				c.row(&details.Written, &details.Untraced)
				if details.Untraced == nil { // nil would mean unknown
					details.Untraced = map[string]string{}
				}
			})
		}
	})
	list(c, &s.SecretSources, secretSource)
}

// withMatchedMentions returns a copy of a mesh without the addresses that match no service. They can be any part of a value.
func withMatchedMentions(s *snapshot.Snapshot) *snapshot.Snapshot {
	known, out := knownnames.Of(s), s
	for name, original := range s.Clusters() {
		cluster := *original
		cluster.Pods, cluster.Workloads = slices.Clone(cluster.Pods), slices.Clone(cluster.Workloads)
		cluster.AppConfigs = slices.Clone(cluster.AppConfigs)
		for i := range cluster.Pods {
			pod := &cluster.Pods[i]
			pod.Mentions = filterMentions(known, pod.Mentions, pod.Namespace)
		}
		for i := range cluster.Workloads {
			w := &cluster.Workloads[i]
			w.Mentions = filterMentions(known, w.Mentions, w.Namespace)
		}
		for i := range cluster.AppConfigs {
			config := &cluster.AppConfigs[i]
			config.OmitsAddresses = config.OmitsAddresses || hasUnmatched(known, config.Addresses, config.Object.Namespace)
			config.Addresses = filterAddresses(known, config.Addresses, config.Object.Namespace)
			config.PodTemplates = slices.Clone(config.PodTemplates)
			for j := range config.PodTemplates {
				template := &config.PodTemplates[j]
				template.Mentions = filterMentions(known, template.Mentions, config.Object.Namespace)
			}
			config.NginxUpstreams = filterAddresses(known, config.NginxUpstreams, config.Object.Namespace)
		}
		out = out.WithCluster(name, &cluster)
	}
	return out
}

func filterMentions(known *knownnames.Set, m *snapshot.Mentions, namespace string) *snapshot.Mentions {
	if m == nil {
		return nil
	}
	filtered := *m
	filtered.Addresses = filterAddresses(known, m.Addresses, namespace)
	filtered.OmitsAddresses = m.OmitsAddresses || hasUnmatched(known, m.Addresses, namespace)
	return &filtered
}

func hasUnmatched(known *knownnames.Set, addresses []snapshot.Address, namespace string) bool {
	return slices.ContainsFunc(addresses, func(a snapshot.Address) bool { return !a.Weak && known.Match(a, namespace) == "" })
}

func filterAddresses(known *knownnames.Set, addresses []snapshot.Address, namespace string) (kept []snapshot.Address) {
	for _, a := range addresses {
		a.Host = known.Match(a, namespace)
		if a.Host != "" {
			kept = append(kept, a)
		}
	}
	return kept
}
