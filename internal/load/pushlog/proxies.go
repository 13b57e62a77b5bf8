package pushlog

import (
	"bytes"
	"slices"
	"strings"
	"time"
)

// Proxy is a proxy that the log names.
type Proxy struct {
	Pod, Namespace string
	IsEnvoy        bool // false for a ztunnel
	// Connections has the Unix time of each connection, in seconds and in ascending order.
	Connections []int64

	firstPush, firstConnection time.Time
	endedEarlier               bool // a connection ended before firstConnection
}

// Reconnects reports whether the proxy had a connection before one that the log shows.
func (p *Proxy) Reconnects() bool {
	return len(p.Connections) > 1 || p.endedEarlier || !p.firstPush.IsZero() && p.firstPush.Unix() < p.firstConnection.Unix()
}

var (
	connectionMarker = []byte("ADS: ")
	terminatedMarker = []byte(" terminated")
)

// terminatedNode returns the node of a line such as `ADS: "10.0.0.1:4000" cart-0.shop-17 terminated`, or nil.
func terminatedNode(line []byte) []byte {
	_, message, _ := bytes.Cut(line, connectionMarker)
	subject, _, found := bytes.Cut(message, terminatedMarker)
	id := subject[bytes.LastIndexByte(subject, ' ')+1:]
	counter := bytes.LastIndexByte(id, '-')
	if !found || counter <= 0 {
		return nil
	}
	return id[:counter]
}

// addTermination records the end of a connection. It adds no proxy, because the node might receive nothing in the log.
func (l *Log) addTermination(node []byte, at time.Time) {
	first, known := l.terminations[string(node)]
	if known && at.Before(first) || !known && len(l.terminations) < maxPushes {
		l.terminations[string(node)] = at
	}
}

// settleProxies makes the proxies independent of the order of lines and files.
func (l *Log) settleProxies() {
	for node, proxy := range l.Proxies {
		slices.Sort(proxy.Connections)
		end := l.terminations[node]
		proxy.endedEarlier = !end.IsZero() && end.Before(proxy.firstConnection)
	}
}

// proxyOf returns the proxy of a node, which is POD.NAMESPACE. Only the pod's name can contain dots.
func (l *Log) proxyOf(node []byte) *Proxy {
	if known := l.Proxies[string(node)]; known != nil {
		return known
	}
	name := string(node)
	proxy := &Proxy{Pod: name}
	if dot := strings.LastIndexByte(name, '.'); dot >= 0 {
		proxy.Pod = name[:dot]
		proxy.Namespace = name[dot+1:]
	}
	l.Proxies[name] = proxy
	return proxy
}

func keepEarliest(first *time.Time, at time.Time) {
	if first.IsZero() || at.Before(*first) {
		*first = at
	}
}
