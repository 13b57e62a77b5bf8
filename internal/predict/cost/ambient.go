package cost

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
)

// AddAmbient records a list of workloads or ztunnel policies that several proxies receive.
func (l *Ledger) AddAmbient(view *mesh.View, list *wds.List, proxies int) {
	listed := map[*wds.Template]int64{} // the size of a workload's list of services
	for _, r := range list.Resources {
		switch m := r.Message.(type) {
		case *wds.Authorization:
			if m.Source != nil {
				t := transfer{from: l.remainder(result.RestAuthorizations), to: l.account(m.Source.Ref()), bytes: r.Bytes}
				t.apply(proxies)
				t.to.addProxies(result.Ztunnel, proxies)
			}
		case *wds.Workload:
			if m.Pod == nil {
				continue
			}
			if _, found := listed[m.Template]; !found {
				only, none := wds.Workload{Template: &wds.Template{Services: m.Services}}, wds.Workload{Template: &wds.Template{}}
				listed[m.Template] = int64(len(only.AppendTo(nil)) - len(none.AppendTo(nil)))
			}
			l.addPod(view, m, r.Bytes-listed[m.Template], proxies)
		}
	}
}

// addPod takes a pod's bytes from its services, because proxies receive the pod even if no Service selects it.
func (l *Ledger) addPod(view *mesh.View, w *wds.Workload, bytes int64, proxies int) {
	l.podBytes[w.Namespace] += bytes * int64(proxies)
	t := transfer{from: l.remainder(result.RestWorkloads), to: l.remainder(result.OtherPods), bytes: bytes}
	if len(w.Services) == 0 {
		t.apply(proxies)
	}
	for i, served := range w.Services {
		t.from, t.bytes = l.serviceNamed(view, served.Service.Hostname, served.Service.Namespace), bytes/int64(len(w.Services)-i)
		bytes -= t.bytes
		t.apply(proxies)
	}
}
