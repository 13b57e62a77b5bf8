package envoycheck

import (
	"runtime"
	"sync"
	"weak"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	"google.golang.org/protobuf/proto"
)

// inspectedListeners shares results between checkers, for as long as a listener exists. With an EnvoyFilter, each workload has
// its own inbound listener, and lint and each goroutine of a diff have their own checkers.
var inspectedListeners sync.Map // from weak.Pointer[listenerv3.Listener] to findings

// inspectShared is like inspect, but reuses the result of another checker for the same listener.
func (c *Checker) inspectShared(resource proto.Message) findings {
	listener, isListener := resource.(*listenerv3.Listener)
	if !isListener || listener == nil {
		return c.inspect(resource)
	}
	key := weak.Make(listener)
	known, found := inspectedListeners.Load(key)
	if !found {
		if known, found = inspectedListeners.LoadOrStore(key, c.inspect(listener)); !found {
			runtime.AddCleanup(listener, inspectedListeners.Delete, any(key))
		}
	}
	f, _ := known.(findings)
	return f
}
