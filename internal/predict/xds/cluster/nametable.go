package cluster

import (
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/nametable"
)

// NameTable is the table of names for the agent's DNS server; nil if the proxy
// does not ask for it (SIZE-26; Istio pkg/dns/server/name_table.go).
func (b *Builder) NameTable(s *scope.Scope, p *mesh.Proxy) *result.Resource {
	if !p.AnswersDNS() {
		return nil
	}
	table := nametable.Build(s, p)
	n := len(table)
	part := result.Part{Hosts: &n}
	if !b.Brief {
		part.Names = slices.Sorted(maps.Keys(table))
		part.NameBytes = make([]int32, n)
		for i, name := range part.Names {
			part.NameBytes[i] = int32(table.EntrySize(name))
		}
	}
	reason := b.Rec.Included(result.Reason{Rule: "SIZE-26", Text: "DNS proxying is enabled"})
	return &result.Resource{
		Bytes: table.Size(), Parts: []result.Part{part}, Because: []result.ReasonID{reason}, Digest: table.Digest(b.Digests),
	}
}
