package revisions_test

import (
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/revisions"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

type labels = map[string]string

const (
	oldRevision = "1-30"
	newRevision = "1-31"
)

func istiod(revision string) snapshot.Istiod {
	meta := snapshot.Meta{Kind: "Deployment", Namespace: "istio-system", Name: "istiod-" + revision, Labels: labels{revisions.Key: revision}}
	return snapshot.Istiod{Meta: meta, Replicas: 1}
}

func tag(name, revision string) snapshot.Webhook {
	return snapshot.Webhook{Meta: snapshot.Meta{
		Kind: "MutatingWebhookConfiguration", Name: "istio-revision-tag-" + name, Labels: labels{revisions.TagKey: name, revisions.Key: revision},
	}}
}

// cluster has two revisions, and one pod that the old revision injected through the tag "stable".
func cluster() *snapshot.Snapshot {
	return &snapshot.Snapshot{
		Namespaces: []snapshot.Namespace{{Meta: snapshot.Meta{Kind: "Namespace", Name: "shop", Labels: labels{revisions.Key: "stable"}}}},
		Istiods:    []snapshot.Istiod{istiod(oldRevision), istiod(newRevision)},
		Webhooks:   []snapshot.Webhook{tag("stable", oldRevision)},
		Pods: []snapshot.Pod{{
			Meta:  snapshot.Meta{Kind: "Pod", Namespace: "shop", Name: "cart", Annotations: labels{revisions.Key: oldRevision}},
			IPs:   []string{"10.0.0.1"},
			Proxy: &snapshot.ProxyContainer{},
		}},
	}
}

// The expected revisions follow the selectors in Istio's manifests/charts/istio-control/istio-discovery/templates/mutatingwebhook.yaml.
func TestTarget(t *testing.T) {
	for _, c := range []struct {
		name           string
		namespace, pod labels
		want           string
	}{
		{"no labels", nil, nil, ""},
		{"revision", labels{revisions.Key: newRevision}, nil, newRevision},
		{"tag", labels{revisions.Key: "stable"}, nil, oldRevision},
		{"unknown tag", labels{revisions.Key: "canary"}, nil, "canary"},
		{"istio-injection precedes a revision", labels{"istio-injection": "enabled", revisions.Key: newRevision}, nil, "default"},
		{"namespace precedes pod", labels{revisions.Key: "stable"}, labels{revisions.Key: newRevision}, oldRevision},
		{"pod selects a tag", nil, labels{revisions.Key: "stable"}, oldRevision},
		{"pod opts in", nil, labels{"sidecar.istio.io/inject": "true"}, "default"},
		{"pod opts out", labels{revisions.Key: "stable"}, labels{"sidecar.istio.io/inject": "false"}, ""},
		{"namespace opts out", labels{"istio-injection": "disabled"}, labels{revisions.Key: newRevision}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := cluster()
			s.Namespaces[0].Labels = c.namespace
			s.Pods[0].Labels = c.pod
			if got := revisions.New(s, "").Target(&s.Pods[0]); got != c.want {
				t.Errorf("Target = %q, want %q", got, c.want)
			}
		})
	}
}

func TestCustomSelectorDecidesTarget(t *testing.T) {
	s := cluster()
	s.Namespaces[0].Labels = labels{"team": "shop"}
	s.Webhooks = []snapshot.Webhook{{
		Meta:     snapshot.Meta{Name: "injector", Labels: labels{revisions.Key: newRevision}},
		Webhooks: []snapshot.WebhookRule{{NamespaceSelector: &metav1.LabelSelector{MatchLabels: labels{"team": "shop"}}}},
	}}
	if got := revisions.New(s, "").Target(&s.Pods[0]); got != newRevision {
		t.Errorf("Target = %q, want %q", got, newRevision)
	}
}

func TestCurrent(t *testing.T) {
	for name, c := range map[string]struct {
		annotations labels
		want        string
	}{
		"annotation":     {labels{revisions.Key: newRevision}, newRevision},
		"status":         {labels{revisions.StatusKey: `{"revision":"1-31"}`}, newRevision},
		"invalid status": {labels{revisions.StatusKey: `{`}, ""},
		"not injected":   {nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := cluster()
			s.Pods[0].Annotations = c.annotations
			if got := revisions.New(s, "").Current(&s.Pods[0]); got != c.want {
				t.Errorf("Current = %q, want %q", got, c.want)
			}
		})
	}
}

func TestGaps(t *testing.T) {
	moveTag := func(s *snapshot.Snapshot) { s.Webhooks[0] = tag("stable", newRevision) }
	restart := func(s *snapshot.Snapshot) { s.Pods[0].Annotations[revisions.Key] = newRevision }
	removeOld := func(s *snapshot.Snapshot) { s.Istiods = s.Istiods[1:] }
	removeNew := func(s *snapshot.Snapshot) { s.Istiods = s.Istiods[:1] }
	stopNew := func(s *snapshot.Snapshot) { s.Istiods[1].Replicas = 0 }
	type edits = []func(*snapshot.Snapshot)
	for _, c := range []struct {
		name            string
		earlier, change edits
		want            []result.GapCode
	}{
		{name: "no change"},
		{name: "move the tag", change: edits{moveTag}},
		{name: "remove an unused revision", change: edits{removeNew}},
		{name: "remove a revision after the restarts", earlier: edits{moveTag, restart}, change: edits{removeOld}},
		{"remove a revision before the restarts", edits{moveTag}, edits{removeOld}, []result.GapCode{"revision-in-use"}},
		{"remove a revision that the tag selects", edits{restart}, edits{removeOld}, []result.GapCode{"revision-selected"}},
		{"move the tag to a missing revision", edits{removeNew}, edits{moveTag}, []result.GapCode{"unknown-revision"}},
		{"move the tag to a stopped revision", edits{stopNew}, edits{moveTag}, []result.GapCode{"revision-scaled-to-zero"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			change := revisions.Change{Base: cluster(), Head: cluster(), AssumesLabel: func(string) bool { return false }}
			for _, edit := range c.earlier {
				edit(change.Base)
			}
			for _, edit := range slices.Concat(c.earlier, c.change) {
				edit(change.Head)
			}
			var got []result.GapCode
			for _, gap := range change.Compare().Gaps {
				got = append(got, gap.Code)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("gaps = %v, want %v", got, c.want)
			}
		})
	}
}

func TestSameTargets(t *testing.T) {
	head := cluster()
	if !revisions.SameTargets(cluster(), head) {
		t.Error("equal clusters have different targets")
	}
	head.Webhooks[0] = tag("stable", newRevision)
	if revisions.SameTargets(cluster(), head) {
		t.Error("moving a tag leaves the targets unchanged")
	}
}
