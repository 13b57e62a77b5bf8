package run

import (
	"hash/maphash"
	"reflect"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// MessagePool keeps one copy of each distinct Envoy message. The two sides of a diff have mostly
// equal messages, and sharing them halves both their memory and the work of decoding them. The zero
// value is empty, and a nil pool shares nothing. A pool is safe for concurrent use.
type MessagePool struct {
	mu       sync.Mutex
	messages map[poolKey]any
}

type poolKey struct {
	kind   reflect.Type
	name   string
	digest result.Digest
}

// Intern returns the first message that had this type, name and digest. The digest 0 matches nothing.
func (p *MessagePool) Intern(name string, digest result.Digest, message any) any {
	if p == nil || digest == 0 || message == nil {
		return message
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	key := poolKey{reflect.TypeOf(message), name, digest}
	if known, ok := p.messages[key]; ok {
		return known
	}
	if p.messages == nil {
		p.messages = map[poolKey]any{}
	}
	p.messages[key] = message
	return message
}

var poolSeed = maphash.MakeSeed()

// InternComposite interns the messages of listeners or route configurations, whose digests exclude their parts.
func (p *MessagePool) InternComposite(resources []*result.Resource) {
	if p == nil {
		return
	}
	for _, r := range resources {
		digest, complete := r.Digest, r.Digest != 0 && r.PartCount() > 0
		for _, part := range xdslist.Listed(r) {
			complete = complete && part.Digest != 0
			digest = result.Digest(maphash.Comparable(poolSeed, [2]result.Digest{digest, part.Digest}))
		}
		if complete {
			r.Message = p.Intern(r.Name, digest, r.Message)
		}
	}
}
