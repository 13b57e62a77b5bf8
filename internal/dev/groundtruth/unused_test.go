package groundtruth

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// spareServices returns services that nothing calls. Only their own pods and routes name them.
func spareServices(namespace string) (manifests string, hosts []string) {
	pods := &workload{namespace: namespace, name: "spare", proxy: sidecar}
	own := &service{namespace: namespace, name: "spare", port: httpPort, isHTTP: true, backend: pods}
	pods.named = []*service{own}
	exporter := &workload{namespace: "data", name: "exporter"}
	manifests = pods.manifest() + exporter.manifest() +
		meshtest.Object("VirtualService", namespace+"/spare", "hosts: ["+own.host()+"]", routeTo(own))
	for _, s := range []*service{
		own,
		{namespace: "data", name: "exporter", port: 9100, isHeadless: true, backend: exporter},
		{namespace: namespace, name: "fax", kind: serviceEntry, port: 443},
	} {
		manifests += s.manifest(&config{})
		hosts = append(hosts, s.host())
	}
	return manifests, hosts
}

// unusedIn returns the unused services by host.
func unusedIn(t *testing.T, file, traffic string) map[string]result.Ref {
	status, stdout, stderr := run(t, "scope", "-f", file, traffic, "-o", "json")
	var report struct{ Services []result.Service }
	if err := json.Unmarshal([]byte(stdout), &report); err != nil || status != plugin.ExitOK {
		t.Fatalf("exit code %d, %v: %s", status, err, stderr)
	}
	unused := map[string]result.Ref{}
	for _, s := range report.Services {
		if s.Unused {
			unused[s.Host] = s.Ref
		}
	}
	return unused
}

// withPrivate exports some Services and ServiceEntries only to their own namespaces.
func withPrivate(t *testing.T, manifests string, resources map[string]result.Ref) string {
	for _, ref := range resources {
		before := fmt.Sprintf("kind: %s\nmetadata: {namespace: %s, name: %s}\nspec: {", ref.Kind, ref.Namespace, ref.Name)
		after := before + "exportTo: ['.'], "
		if ref.Kind == "Service" {
			after = meshtest.Annotated(before, "networking.istio.io/exportTo: '.'")
		}
		if !strings.Contains(manifests, before) {
			t.Fatalf("the manifests lack %s", ref)
		}
		manifests = strings.Replace(manifests, before, after, 1)
	}
	return manifests
}

func checkNotCalled(t *testing.T, unused map[string]result.Ref, calls []call) {
	for _, c := range calls {
		for _, s := range []*service{c.to, c.to.original} {
			isReached := s != nil && (s == c.to || c.to.kind != twin)
			if isReached && !unused[s.host()].IsZero() {
				t.Errorf("%s is marked as unused, despite the call from %s", s.host(), c.pair)
			}
		}
	}
}

// TestUnusedServices lists every call in a CSV file, except those from the internet, which no proxy needs a service for.
func TestUnusedServices(t *testing.T) {
	forEachSeed(t, meshtest.Seeds(8, 100), func(t *testing.T, d dice) {
		m := newMesh(d)
		calls := filter(m.calls, func(c call) bool { return c.client != internetClient })
		rows := "namespace,workload,host\n"
		for _, c := range calls {
			rows += c.client.namespace + "," + c.client.name + "," + c.to.host() + "\n"
		}
		traffic := "--traffic=" + save(t, "traffic.csv", rows)
		added, spare := spareServices(pick(d, m.namespaces[:3]).name)
		manifests := m.manifests(m.base) + added
		base := save(t, "base.yaml", manifests)

		unused := unusedIn(t, base, traffic)
		checkNotCalled(t, unused, calls)
		if missed := slices.DeleteFunc(spare, func(host string) bool { return !unused[host].IsZero() }); len(missed) > 0 {
			t.Errorf("nothing calls %v, but they are not marked", missed)
		}
		head := save(t, "head.yaml", withPrivate(t, manifests, unused))
		if status, stdout, stderr := run(t, "diff", "--base", base, "--head", head, "--fail-on", "lost", traffic); status != plugin.ExitOK {
			t.Errorf("hiding the unused services gives exit code %d:\n%s%s", status, stdout, stderr)
		}
	})
}

// Metrics name the service after routing, and omit the calls that no proxy captures.
func TestUnusedServicesFromMetrics(t *testing.T) {
	withoutGaps := func(w *world, _ dice) {
		all := lastDays(retention)
		w.monitoring = &monitoring{clientSeries: all, serverSeries: all, tcpSeries: all, httpSeries: all}
	}
	marked := 0
	forEachWorld(t, 0, meshtest.Seeds(4, 40), withoutGaps, func(t *testing.T, w *world, _ dice, traffic string) {
		unused := unusedIn(t, save(t, "base.yaml", w.manifests(w.base)), traffic)
		checkNotCalled(t, unused, filter(w.calls, func(c call) bool {
			d := w.base.deliver(c.pair)
			return d.captured && !d.passthrough
		}))
		marked += len(unused)
	})
	if marked == 0 {
		t.Error("30% of the services have no client, but none is marked")
	}
}
