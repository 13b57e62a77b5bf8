package placeholder

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Observed is a destination in the traffic data.
type Observed struct {
	ClientNamespace string
	Host            string
	Port            int32 // 0 if unknown
	Source          result.Source
}

// AddObserved adds placeholders for the Services that workloads in the input were observed to use, but that neither
// revision defines or routes to. Call it after AddToPair.
func AddObserved(base, head Input, observed []Observed) {
	if len(observed) == 0 {
		return
	}
	before, after := declaredIndex(base), declaredIndex(head)
	if before == nil || after == nil {
		return
	}
	before.references = before.observedReferences(after, observed, before.inventory.HasWorkloads)
	backends := before.unknownBackends()
	kept := slices.DeleteFunc(after.keptBackends(before, backends), after.lostRelease)
	exports := exportsOf(before, after)
	before.add(exports.apply(before.backendsFor(backends)))
	after.add(exports.apply(before.backendsFor(kept)))
	head.Files.Gaps = append(head.Files.Gaps, after.policyGaps(before, kept)...)
}

// declaredIndex indexes a revision without the placeholders that it already has.
func declaredIndex(in Input) *index {
	files, declared := in.Files, *in.Files
	declared.Objects = slices.DeleteFunc(slices.Clone(files.Objects), func(o load.Object) bool {
		m, ok := o.Obj.(metav1.Object)
		return ok && m.GetLabels()[snapshot.PlaceholderLabel] != ""
	})
	in.Files = &declared
	x := newIndex(in)
	if x != nil {
		x.files = files
		for _, o := range files.Objects {
			x.defined[keyOf(o.Obj)] = true
		}
	}
	return x
}

func (x *index) observedReferences(after *index, observed []Observed, hasClients func(namespace string) bool) (out []reference) {
	routed := map[snapshot.Key]bool{}
	for _, r := range slices.Concat(x.references, after.references) {
		routed[r.service] = true
	}
	for _, o := range observed {
		host := o.Host
		if strings.HasSuffix(host, ".svc") {
			host += "." + x.control.domain
		}
		// A short name could be anything, such as a workload.
		service, ok := x.serviceOf("", host)
		if !ok || service.Namespace == "" || !hasClients(o.ClientNamespace) ||
			routed[service] || x.defined[service] || after.defined[service] || after.entryHosts[host] {
			continue
		}
		from := result.Ref{Kind: "File", Name: o.Source.File, Source: o.Source}
		protocol := protocolHTTP
		if o.Port == defaultPorts[protocolTLS] {
			protocol = protocolTLS
		}
		out = append(out, reference{from: from, service: service, port: o.Port, protocol: protocol})
	}
	return out
}

// lostRelease reports whether a backend was named after a release, and this revision has no such release.
func (x *index) lostRelease(b *backend) bool {
	named := func(r release.Release) bool { return namedAfter(b.key.Name, &r) }
	return slices.ContainsFunc(b.owners, named) && !slices.ContainsFunc(x.owners(b.key), named)
}
