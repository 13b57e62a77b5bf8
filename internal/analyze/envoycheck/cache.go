package envoycheck

import (
	"crypto/sha256"
	"sync"
)

// maxCachedFindings limits the cache to about 30 MB.
const maxCachedFindings = 200_000

type contentKey struct {
	typeName string
	digest   [sha256.Size]byte
}

// byContent is shared by all checkers, because lint and suggest check many meshes that have mostly the same resources.
var byContent = struct {
	sync.Mutex
	findings map[contentKey]findings
}{findings: map[contentKey]findings{}}

// cached returns the findings for an encoded message. They must depend on nothing else.
func cached(typeName string, encoded []byte, inspect func() findings) findings {
	key := contentKey{typeName, sha256.Sum256(encoded)}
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
