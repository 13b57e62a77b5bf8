package saved

import (
	"encoding/json"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// sharedOptional codes a pointer to a value that many rows have.
func sharedOptional[T any](c *coder, v **T, kind byte, row func(*coder, *T)) {
	key := func() []byte {
		text, err := json.Marshal(*v)
		c.fail(err)
		return append([]byte{kind}, text...)
	}
	shared(c, v, key, func(c *coder, v **T) { optional(c, v, row) })
}

func podStartup(c *coder, s *snapshot.PodStartup) {
	c.row(&s.ProxyUser, &s.NodeDNS)
	list(c, &s.InitCalls, func(c *coder, v *snapshot.InitCall) { c.row(&v.Field, &v.Scheme, &v.Host, &v.Port, &v.ProxyUser) })
	list(c, &s.DirectProbes, probe)
}

func podChecks(c *coder, s *snapshot.PodChecks) {
	list(c, &s.Probes, probe)
	optional(c, &s.Scrape, probe)
}

func probe(c *coder, p *snapshot.Probe) { c.row(&p.Field, &p.Scheme, &p.Port, &p.Path) }

func caller(c *coder, v *snapshot.Caller) {
	c.row(&v.Meta, &v.Namespaces)
	optional(c, &v.Selector, func(c *coder, s *metav1.LabelSelector) { c.row(s) })
	list(c, &v.Targets, func(c *coder, t *snapshot.CallerTarget) {
		probe(c, &t.Probe)
		c.row(&t.Namespace, &t.Service, &t.ServicePort, &t.ContainerPort)
		if c.format >= 19 {
			c.row(&t.Filtered)
		}
		if c.format >= 20 {
			list(c, &t.Relabelings, func(c *coder, r *snapshot.Relabeling) {
				c.row(&r.Action, &r.TargetLabel, &r.Separator, &r.Regex, &r.SourceLabels)
			})
		}
		if c.format >= 21 {
			c.row((*string)(&t.FailurePolicy))
		}
	})
	if c.format >= 20 {
		c.row(&v.ScrapeClass)
		list(c, &v.ScrapeClasses, func(c *coder, s *snapshot.ScrapeClass) { c.row(&s.Name, &s.Default, &s.HasCertificate) })
	}
}
