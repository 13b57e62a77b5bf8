package change

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// checkSelfServedHosts reports a workload that the change makes the server of an external host that it calls.
// Its requests keep their route and can even succeed, so no trace differs unless its containers declare only other ports.
func (a *Analysis) checkSelfServedHosts(d *result.Diff) {
	head := a.networks[reach.Head]
	done := map[dependency.Record]bool{}
	for _, view := range head.Mesh.Views {
		for _, svc := range view.Services {
			if !isExternalWithSelector(svc) {
				continue
			}
			for _, proxy := range view.Proxies {
				key := dependency.Record{Client: dependency.ClientOf(proxy.Pod), Host: svc.Host}
				if done[key] || !selectsPod(svc, proxy.Pod) {
					continue
				}
				if a.selected != nil && !a.selected.has(head.PodOf(proxy)) {
					continue
				}
				done[key] = true
				// In the head, the address is that of the workload's own service, which is only weak evidence.
				r, needed := a.dependencies[reach.Base].Needs(key.Client, svc.Host, 0)
				if needed && a.dependencies[reach.Head].Keeps(r) && !a.servedInBase(key.Client, svc.Host) {
					reportSelfServed(d, svc, proxy, r.Client)
				}
			}
		}
	}
}

func isExternalWithSelector(svc *mesh.Service) bool { return svc.External && len(svc.Selector) > 0 }

func selectsPod(svc *mesh.Service, pod *snapshot.Pod) bool {
	return svc.Namespace == pod.Namespace && snapshot.Selects(svc.Selector, pod.Labels)
}

func (a *Analysis) servedInBase(client dependency.Client, host string) bool {
	for _, view := range a.networks[reach.Base].Mesh.Views {
		for _, svc := range view.ServicesByHost(host) {
			isServer := func(p *mesh.Proxy) bool {
				return dependency.ClientOf(p.Pod) == client && isExternalWithSelector(svc) && selectsPod(svc, p.Pod)
			}
			if slices.ContainsFunc(view.Proxies, isServer) {
				return true
			}
		}
	}
	return false
}

func reportSelfServed(d *result.Diff, svc *mesh.Service, proxy *mesh.Proxy, client dependency.Client) {
	var declaresPort, declaresOthers bool
	for _, e := range proxy.View.Endpoints.Of(svc.Host, svc.Namespace) {
		declared, others := dataplane.DeclaresPort(proxy.Pod, e.Port)
		declaresPort = declaresPort || declared
		declaresOthers = declaresOthers || others
	}
	message := effect.Problem("the workloadSelector matches %s, so its requests to %s return to its own pods.", client.String(), svc.Host).
		Explain("That field selects the servers of a host, not its clients.").
		Next("Remove the workloadSelector, unless this workload is meant to serve the host.")
	switch {
	case declaresPort:
		text := fmt.Sprintf("ServiceEntry %s/%s: %s", svc.Ref.Namespace, svc.Ref.Name, message)
		d.Warnings = append(d.Warnings, result.Warning{Source: svc.Ref.Source, Text: text})
	case !declaresOthers: // nothing shows whether the application listens
		d.Gaps = append(d.Gaps, effect.Unknown("client-serves-external-host", svc.Ref, message))
	}
}
