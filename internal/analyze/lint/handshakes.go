package lint

import (
	"hash/maphash"

	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// maxConfirmations limits the traces that repeat a failed handshake from further clients. They only refine the number of
// affected proxies.
const maxConfirmations = 1000

// handshakeChecks traces one request for each distinct combination of client settings and servers in a view.
type handshakeChecks struct {
	pass          *Pass
	checks        map[handshakeKey]*handshakeCheck
	hashes        map[*result.Resource]uint64
	seed          maphash.Seed
	confirmations int
}

// handshakeClient has the attributes of a client that can change a handshake, apart from its xDS resources.
type handshakeClient struct {
	kind             mesh.ProxyKind
	cluster, network string
	capture          string // see Pass.redirected
}

type handshakeKey struct {
	handshakeClient
	name                string // of the Envoy cluster
	settings, endpoints uint64
}

// handshakeCheck is the result for one combination.
type handshakeCheck struct {
	succeeds bool
	failing  []follow.End // from the last client that reached the servers
	failures int          // clients whose handshake failed
	misses   int          // clients whose requests ended before a handshake
	// blocked is a connection that a NetworkPolicy denied. Only the clients that it allows can test the handshake.
	blocked *dataplane.Step

	// The findings for the DestinationRule of the last client.
	rule       *destinationRule
	mismatches []*mismatch
	isCurrent  bool
}

func newHandshakeChecks(p *Pass) *handshakeChecks {
	return &handshakeChecks{
		pass: p, checks: map[handshakeKey]*handshakeCheck{}, hashes: map[*result.Resource]uint64{}, seed: maphash.MakeSeed(),
	}
}

// failure returns the check of a client's cluster if the handshake fails, and otherwise nil.
func (h *handshakeChecks) failure(s *result.Scope, at *mesh.Proxy, client handshakeClient, cluster *result.Resource) *handshakeCheck {
	key := handshakeKey{client, cluster.Name, h.hash(cluster), h.hash(named(s.Resources.EDS, cluster.Name))}
	c := h.checks[key]
	if c == nil {
		c = &handshakeCheck{}
		h.checks[key] = c
	}
	isInconclusive := c.failures == 0 && c.misses == mostJudged
	switch {
	case c.succeeds || isInconclusive || h.isBlocked(c, at):
		return nil
	case c.failures == 0:
		if !h.pass.mayTrace() {
			return nil
		}
	case c.failures == mostJudged || h.confirmations == maxConfirmations:
		return c
	default:
		h.confirmations++
	}
	if !h.trace(c, at, cluster.Name) {
		return nil
	}
	return c
}

func (h *handshakeChecks) isBlocked(c *handshakeCheck, client *mesh.Proxy) bool {
	network := h.pass.Ways.Network()
	return c.blocked != nil && network.BlockedConnection(network.PodOf(client), c.blocked.Flow.At, c.blocked.Block.Port) != nil
}

// trace adds the result of one client to a check, and reports whether its handshake fails.
func (h *handshakeChecks) trace(c *handshakeCheck, at *mesh.Proxy, cluster string) bool {
	isBlocked := false
	for call := range h.pass.requestsTo(at, cluster) {
		ends, err := h.pass.Ways.Call(at, call)
		if err != nil {
			break
		}
		var failing []follow.End
		arrives := false
		for _, end := range ends {
			first := &end.Rounds[0].Branch
			if first.Outcome.Cluster != cluster {
				continue
			}
			arrives = arrives || len(end.Rounds) > 1 || end.Path.Outcome.Succeeded()
			if last := end.Path.Last(); len(end.Rounds) == 1 && last.Block != nil && last.Flow.At != nil {
				c.blocked, isBlocked = last, true
			}
			if end.FailsHandshake() {
				end.Share /= first.Share
				failing = append(failing, end)
			}
		}
		if len(failing) > 0 {
			c.failing, c.isCurrent = failing, false
			c.failures++
			return true
		}
		if arrives {
			c.succeeds = true
			return false
		}
	}
	if !isBlocked {
		c.misses++
	}
	return false
}

// hash covers a load assignment, or the fields of a cluster that select its servers and its TLS settings. It omits the name
// of the DestinationRule, so that the copies of a rule in many namespaces need one trace. The resource can be nil.
func (h *handshakeChecks) hash(r *result.Resource) uint64 {
	sum, isKnown := h.hashes[r]
	if isKnown || r == nil {
		return sum
	}
	message, isRetained := r.Message.(proto.Message)
	encoded, err := proto.MarshalOptions{Deterministic: true}.Marshal(dataplane.HandshakeFields(message))
	sum = maphash.Bytes(h.seed, encoded)
	if !isRetained || err != nil { // the content is unknown, so the resource equals only itself
		sum = maphash.Comparable(h.seed, r)
	}
	h.hashes[r] = sum
	return sum
}
