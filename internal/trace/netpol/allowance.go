package netpol

import "slices"

// Allowance identifies a peer and a port of an egress rule that might match a connection. A field is empty if it certainly matches.
type Allowance struct{ peer, port string }

func (e *Evaluator) allowances(r *rule, c *Connection) (list []Allowance) {
	var peers, ports []string
	for i := range r.peers {
		if e.matchPeer(&r.peers[i], c.To).verdict == Unknown {
			peers = append(peers, r.peers[i].key())
		}
	}
	if e.matchPeers(r.peers, c.To).verdict == Allowed {
		peers = []string{""}
	}
	for i := range r.ports {
		if matchPorts(r.ports[i:i+1], c).verdict == Unknown {
			port := r.ports[i]
			port.Protocol = nil // it matches, whether or not it is written
			ports = append(ports, port.String())
		}
	}
	if matchPorts(r.ports, c).verdict == Allowed {
		ports = []string{""}
	}
	for _, peer := range peers {
		for _, port := range ports {
			list = append(list, Allowance{peer, port})
		}
	}
	return list
}

// LosesAllowance reports whether a connection that is undecided both before and after a change might have depended on a removed rule.
func LosesAllowance(before, after []Allowance) bool {
	isLost := func(old Allowance) bool {
		return !slices.ContainsFunc(after, func(a Allowance) bool {
			coversPeer := a.peer == "" || a.peer == old.peer
			coversPort := a.port == "" || a.port == old.port
			return coversPeer && coversPort
		})
	}
	return len(after) > 0 && slices.ContainsFunc(before, isLost)
}
