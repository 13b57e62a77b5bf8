package lint

import (
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

type serviceAccount struct{ namespace, name string }

// identityIndex has the service accounts that are in use. A large namespace has thousands, and so have its policies.
type identityIndex struct {
	ofWorkloads map[serviceAccount]bool
	ofProxies   map[*mesh.View]map[serviceAccount]bool // the empty name stands for any service account of the namespace
}

func (p *Pass) indexIdentities() identityIndex {
	x := identityIndex{map[serviceAccount]bool{}, map[*mesh.View]map[serviceAccount]bool{}}
	for _, w := range p.workloads("") {
		x.ofWorkloads[serviceAccount{w.namespace, w.account}] = true
	}
	for _, view := range p.Mesh.Views {
		accounts := map[serviceAccount]bool{}
		for _, proxy := range view.Proxies {
			accounts[serviceAccount{proxy.Namespace, proxy.ServiceAccount}] = true
			accounts[serviceAccount{namespace: proxy.Namespace}] = true
		}
		x.ofProxies[view] = accounts
	}
	return x
}
