package accept

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// UpgradeClients returns copies of the files in which the requests also cover the clients that were accepted as unanalyzed.
// Earlier releases did not simulate custom resources and workloads at 0 replicas, but could name their service account
// or Knative Service.
func UpgradeClients(files []*File, workloads []snapshot.Workload) (upgraded []*File) {
	for _, f := range files {
		copied := *f
		copied.Requests, copied.Unanalyzed = slices.Clone(f.Requests), nil
		for i, r := range f.Requests {
			copied.Requests[i].From = slices.Concat(r.From, idleClientsIn(r.From, workloads))
		}
		for _, stored := range f.Unanalyzed {
			clients := customClientsIn(cmp.Or(stored.Message, stored.Text), workloads)
			if len(clients) == 0 || stored.Message != "" { // a policy's entry also covers the requests to the pods
				copied.Unanalyzed = append(copied.Unanalyzed, stored)
			}
			for i, r := range copied.Requests {
				if len(r.From) > 0 {
					copied.Requests[i].From = slices.Concat(r.From, clients)
				}
			}
		}
		upgraded = append(upgraded, &copied)
	}
	return upgraded
}

func customClientsIn(message string, workloads []snapshot.Workload) (clients []string) {
	code := storedCode(message)
	for i := range workloads {
		w := &workloads[i]
		if !strings.Contains(w.Kind, ".") && !isScaledToZero(w) || w.Template == nil { // only a custom kind has its API group
			continue
		}
		name, account := w.Namespace+"/"+w.Name, w.Namespace+"/"+cmp.Or(w.Template.ServiceAccount, "default")
		isNamed := code == "absent-client" && mentions(message, account) || code == "policy-pods-missing" && mentions(message, name)
		if isNamed {
			clients = append(clients, name)
		}
	}
	return clients
}
