package pushlog

import (
	"strings"
	"time"
)

// Proxy is a proxy that the log names.
type Proxy struct {
	Pod, Namespace string
	IsEnvoy        bool // false for a ztunnel
	Connections    int

	firstPush, firstConnection time.Time
}

// Reconnects reports whether the proxy had a connection before one that the log shows.
func (p *Proxy) Reconnects() bool {
	return p.Connections > 1 || !p.firstPush.IsZero() && p.firstPush.Before(p.firstConnection)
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
