package xdsdigest

import (
	"testing"

	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/proto"
)

func TestSumIsThePrefixOfSHA256(t *testing.T) {
	const want = 0xba7816bf8f01cfea // FIPS 180-2, appendix B.1
	if got := Sum([]byte("abc")); got != want {
		t.Errorf("got %x", uint64(got))
	}
}

func TestDigestsFollowTheContent(t *testing.T) {
	a := &endpointv3.ClusterLoadAssignment{ClusterName: "web", Endpoints: []*endpointv3.LocalityLbEndpoints{{}}}
	before := CacheKey(a)
	a.Endpoints[0].Priority = 3
	proto.Size(a)
	want := Sum([]byte{2<<3 | 2, 2, 5 << 3, 3}) // endpoints is field 2, and priority is field 5
	if OfMeasured(WithoutName(a)) != want || Of(WithoutName(a)) != want {
		t.Error("the digest is not that of the encoded endpoints")
	}
	if CacheKey(a) == before || CacheKey(a) != CacheKey(proto.Clone(a)) {
		t.Error("the cache key does not follow the content")
	}
	a.ClusterName = "\xff"
	if Of(a) != 0 || CacheKey(a) != 0 {
		t.Error("a message with invalid UTF-8 has a digest")
	}
}
