package reach

import (
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// sharedFingerprints computes one fingerprint for each treatment of a destination in each mesh.
// The number of parts is up to the product of the treatments in both meshes, but that of fingerprints is only their sum.
// With 360 nodes, fingerprints are then 12% of a CPU profile of the diff of suggested Sidecars instead of 16%.
type sharedFingerprints struct {
	grouper     *grouper
	destination *Destination
	known       map[sideKey]dataplane.Fingerprint
}

// sideKey is the half of a partKey that decides the fingerprint in one mesh.
type sideKey struct {
	side      int
	treatment uint64
	local     bool
}

func (g *grouper) newSharedFingerprints(d *Destination) sharedFingerprints {
	return sharedFingerprints{g, d, map[sideKey]dataplane.Fingerprint{}}
}

func (s sharedFingerprints) of(client *Client, part partKey) (f fingerprints, err error) {
	g := s.grouper
	if part == (partKey{}) || g.single || edits.NoShortcuts {
		return g.fingerprint(client, s.destination)
	}
	for side, network := range g.Networks {
		key := sideKey{side, part.treatment[side], part.local}
		fingerprint, isKnown := s.known[key]
		if !isKnown {
			fingerprint, err = network.Fingerprint(client.Request(s.destination.Request, side))
			if err != nil {
				return f, err
			}
			s.known[key] = fingerprint
		}
		f[side] = fingerprint
	}
	return f, nil
}
