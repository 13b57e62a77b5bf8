package envoycheck

import (
	"hash/maphash"
	"sync"
)

// maxCachedFindings limits the cache to about 30 MB.
const maxCachedFindings = 200_000

type contentKey struct {
	typeName string
	digest   [2]uint64
}

// contentSeeds are random, so no input can be made to collide.
var contentSeeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

// byContent is shared by all checkers, because lint and suggest check many meshes that have mostly the same resources.
var byContent = struct {
	sync.Mutex
	findings map[contentKey]findings
}{findings: map[contentKey]findings{}}

// cached returns the findings for an encoded message. They must depend on nothing else.
func cached(typeName string, encoded []byte, inspect func() findings) findings {
	key := contentKey{typeName, [2]uint64{maphash.Bytes(contentSeeds[0], encoded), maphash.Bytes(contentSeeds[1], encoded)}}
	byContent.Lock()
	f, found := byContent.findings[key]
	byContent.Unlock()
	if found {
		return f
	}
	f = inspect()
	byContent.Lock()
	defer byContent.Unlock()
	if len(byContent.findings) >= maxCachedFindings {
		clear(byContent.findings)
	}
	byContent.findings[key] = f
	return f
}
