// Package xdsdigest hashes Envoy messages. A message that cannot be encoded has the digest 0.
package xdsdigest

import (
	"crypto/sha256"
	"encoding/binary"
	"hash/maphash"
	"sync"

	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Sum returns a digest that is never 0. Saved reports contain such digests, so the algorithm must not change.
func Sum(encoded []byte) result.Digest {
	s := sha256.Sum256(encoded)
	return result.Digest(max(1, binary.BigEndian.Uint64(s[:])))
}

// Of returns the Sum of a message's deterministic encoding.
func Of(m proto.Message) result.Digest { return hash(m, proto.MarshalOptions{}, Sum) }

// OfMeasured is like Of, but reuses the sizes that proto.Size has cached. No part of the message may have changed since that call.
func OfMeasured(m proto.Message) result.Digest {
	return hash(m, proto.MarshalOptions{UseCachedSize: true}, Sum)
}

var seed = maphash.MakeSeed()

// CacheKey is faster than Of, but its result differs between processes.
func CacheKey(m proto.Message) result.Digest {
	return hash(m, proto.MarshalOptions{}, func(encoded []byte) result.Digest { return result.Digest(maphash.Bytes(seed, encoded)) })
}

// WithoutName returns the part of a load assignment that its digest covers. The assignment can be nil.
func WithoutName(a *endpointv3.ClusterLoadAssignment) proto.Message {
	return &endpointv3.ClusterLoadAssignment{Endpoints: a.GetEndpoints(), Policy: a.GetPolicy()}
}

var buffers = sync.Pool{New: func() any { return new([]byte) }}

func hash(m proto.Message, options proto.MarshalOptions, sum func([]byte) result.Digest) result.Digest {
	buffer, _ := buffers.Get().(*[]byte)
	defer buffers.Put(buffer)
	options.Deterministic = true
	encoded, err := options.MarshalAppend((*buffer)[:0], m)
	if err != nil {
		return 0
	}
	*buffer = encoded
	return sum(encoded)
}
