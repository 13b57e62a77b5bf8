// Package migrate updates the content of snapshots that were stored in an earlier format.
package migrate

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/istiodenv"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// Snapshot derives what the given format did not store, and adds a gap for what cannot be derived.
func Snapshot(s *snapshot.Snapshot, format byte) {
	if format < 23 {
		impliedVersions(s, format).Keep(&s.Overrides)
	}
	if format < 19 {
		for _, cluster := range s.Clusters() {
			addZtunnelArgs(cluster)
		}
	}
	if format < 18 {
		for _, cluster := range s.Clusters() {
			markGuessedSidecars(cluster)
			correctSidecarDomains(cluster)
		}
	}
	if format < 17 {
		for _, cluster := range s.Clusters() {
			enableInference(cluster)
		}
	}
	if format < provenanceFormat {
		for _, cluster := range s.Clusters() {
			migrateProvenance(cluster)
		}
	}
	if format < 12 {
		migrateGapCodes(s)
	}
	if format < 9 {
		migrateAmbient(s)
	}
	if format < 3 {
		s.Gaps = append(s.Gaps, missingRoutes(s)...)
	}
}

// addZtunnelArgs marks the ztunnels whose containers have no arguments.
func addZtunnelArgs(s *snapshot.Snapshot) {
	add := func(pod *snapshot.Pod) {
		if pod != nil && pod.Proxy != nil {
			pod.Proxy.Args = snapshot.ProxyArgs(pod.Proxy.Image, pod.Proxy.Args)
		}
	}
	for i := range s.Pods {
		add(&s.Pods[i])
	}
	for i := range s.Workloads {
		add(s.Workloads[i].Template)
	}
}

// enableInference gives the inference flag a value. Formats up to 16 stored only its name, which meant that it was enabled.
func enableInference(s *snapshot.Snapshot) {
	for i := range s.Istiods {
		for j := range s.Istiods[i].Env {
			if variable := &s.Istiods[i].Env[j]; variable.Name == istiodenv.InferenceExtension && variable.From == "" {
				variable.Value = "true"
			}
		}
	}
}

// missingRoutes reports the Gateway API and Ingress resources of which formats 1 and 2 stored only the name.
func missingRoutes(s *snapshot.Snapshot) (gaps []result.Gap) {
	for i := range s.Unmodelled {
		if o := &s.Unmodelled[i]; strings.HasSuffix(o.Kind, "networking.k8s.io") && !strings.Contains(o.Kind, "Class.") {
			gaps = append(gaps, effect.Problem("this snapshot is from an earlier mesh-audit release, which did not save the resource's spec").
				Next("Take a new snapshot").
				Describe(result.Gap{Kind: result.Unmodelled, Blocks: result.BlocksAll, Code: "snapshot-without-spec", Object: o.Ref()}))
		}
	}
	return gaps
}
