package costtext

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// MemoryWarnings describes the proxies that may exceed their limits, and the large uses of memory that less configuration does not fix.
func MemoryWarnings(proxies []result.Proxy) []string {
	warnings := []string{exceededLimits(proxies), UnexplainedMemory(proxies), workerMemory(proxies)}
	return slices.DeleteFunc(warnings, func(text string) bool { return text == "" })
}

// workerMemory is empty unless fewer worker threads would save at least a fifth of the estimated memory.
func workerMemory(proxies []result.Proxy) string {
	var total, extra int64
	worst := &result.Proxy{}
	for i := range proxies {
		p := &proxies[i]
		if p.Idle {
			continue
		}
		total += p.Memory.StartBytes
		extra += p.Memory.ExtraWorkerBytes
		if p.Memory.ExtraWorkerBytes > worst.Memory.ExtraWorkerBytes {
			worst = p
		}
	}
	if extra == 0 || 5*extra < total {
		return ""
	}
	return fmt.Sprintf("extra worker threads take %s (%s) of the estimated proxy memory. %s/%s has %d workers. "+
		"Without a CPU limit or concurrency, Envoy starts one for each CPU of its node. Where two workers can handle the traffic, "+
		`set "concurrency: 2" in meshConfig.defaultConfig or the pod annotation proxy.istio.io/config, and restart the pods.`,
		textui.Memory(extra), Share(extra, total), worst.Namespace, worst.Name, worst.Memory.Workers)
}
