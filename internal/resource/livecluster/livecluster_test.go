package livecluster_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func TestControlPlane(t *testing.T) {
	proxies := func(file string, images ...string) (pods []snapshot.Pod) {
		meta := snapshot.Meta{Source: result.Source{File: file}}
		for _, image := range images {
			pods = append(pods, snapshot.Pod{Meta: meta, Proxy: &snapshot.ProxyContainer{Image: image}})
		}
		return pods
	}
	unread := func(kind string) []result.Gap {
		return []result.Gap{{Kind: result.Unread, Object: result.Ref{Kind: kind}}}
	}
	namespaces := []snapshot.Namespace{{}}
	type facts struct {
		absent, external bool
		version          string
	}
	for name, c := range map[string]struct {
		mesh snapshot.Snapshot
		want facts
	}{
		"empty":              {snapshot.Snapshot{Namespaces: namespaces}, facts{absent: true}},
		"installed":          {snapshot.Snapshot{Namespaces: namespaces, Istiods: []snapshot.Istiod{{}}}, facts{}},
		"only an injector":   {snapshot.Snapshot{Namespaces: namespaces, Webhooks: []snapshot.Webhook{{}}}, facts{external: true}},
		"pods unread":        {snapshot.Snapshot{Namespaces: namespaces, Gaps: unread("Pod")}, facts{}},
		"deployments unread": {snapshot.Snapshot{Pods: proxies("", "p:1.28.1"), Gaps: unread("Deployment")}, facts{version: "1.28.1"}},
		"one namespace":      {snapshot.Snapshot{Pods: proxies("", "p:1.28.1"), Partial: "shop"}, facts{version: "1.28.1"}},
		"manifests":          {snapshot.Snapshot{Pods: proxies("pods.yaml", "p:1.28.1")}, facts{}},
		"managed": {
			snapshot.Snapshot{Pods: proxies("", "p:1.27.9", "host:5000/p:1.27.10-asm.1@sha256:0", "p:3.0.1", "p:latest")},
			facts{external: true, version: "1.27.10"},
		},
	} {
		got := facts{livecluster.LacksIstio(&c.mesh), livecluster.HasExternalIstiod(&c.mesh), livecluster.ProxyVersion(&c.mesh)}
		if got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
