package snapshot

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// FuzzNamedHosts checks some examples, and that no preceding argument hides an address.
func FuzzNamedHosts(f *testing.F) {
	hostsIn := func(args ...string) []string {
		return namedHosts(&corev1.PodSpec{Containers: []corev1.Container{{Args: args}}})
	}
	for text, want := range map[string]string{
		"jdbc:postgresql://user:secret@db/app?ssl=true": "db", "--brokers=a.data:9092,b.data:9092": "a.data b.data",
		"--redis-host cache": "cache", "dns:///Cart.shop.:80": "cart.shop", "--mode cache": "", "--cors-origin=http://web": "",
	} {
		if f.Add(text); strings.Join(hostsIn(text), " ") != want {
			f.Errorf("%s: got %q, want %q", text, hostsIn(text), want)
		}
	}
	f.Fuzz(func(t *testing.T, text string) {
		if hosts := hostsIn(text, "--url=http://cart"); !slices.Contains(hosts, "cart") {
			t.Errorf("got %q", hosts)
		}
	})
}
