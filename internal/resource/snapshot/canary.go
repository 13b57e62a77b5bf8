package snapshot

import (
	"cmp"
	"net/url"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// addCanaryWebhooks adds the Services that Flagger calls during a rollout. An empty namespace is Flagger's own.
func (c *Caller) addCanaryWebhooks(canary *unstructured.Unstructured) {
	hooks, _, _ := unstructured.NestedFieldNoCopy(canary.Object, "spec", "analysis", "webhooks")
	list, _ := hooks.([]any)
	for i, hook := range list {
		fields, _ := hook.(map[string]any)
		address, _ := fields["url"].(string)
		u, err := url.Parse(address)
		if err != nil {
			continue
		}
		short, _, qualified := strings.Cut(u.Hostname()+".", ".svc.")
		name, namespace, _ := strings.Cut(strings.TrimSuffix(short, "."), ".")
		port, err := strconv.Atoi(cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme]))
		external := strings.Contains(namespace, ".") || u.Scheme != "http" && !qualified // its path can be a credential
		if err != nil || name == "" || external {
			continue
		}
		target := CallerTarget{Namespace: namespace, Service: name, Probe: httpProbe(u.Scheme, port, cmp.Or(u.Path, "/"))}
		target.Field = indexed("spec.analysis.webhooks", i) + ".url"
		c.Targets = append(c.Targets, target)
	}
}
