package complete

import (
	"iter"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Around is what completion has to know of a mesh that the input is laid on.
type Around struct {
	Addresses iter.Seq[string]                        // in use there; nil: none
	Nodes     int                                     // in it
	Sliced    func(namespace, name string) bool       // the Service has endpoints that stay; nil: none has
	Running   func(kind, namespace, name string) int  // how many pods of the workload stay; nil: none
	Has       func(kind, namespace, name string) bool // the resource exists after the input is applied; can be nil

	NodeList []snapshot.Node // if empty, DaemonSets select all of Nodes
	// Occupied returns the nodes of a DaemonSet's current pods. It is nil if no pod in the mesh has a node.
	Occupied func(namespace, name string) []string

	// ProxyVersion is the version of new proxies if neither the input nor the overrides have an Istio version. It can be empty.
	ProxyVersion string

	HasZtunnel   bool // ztunnel already runs there
	NeedsZtunnel bool // the input moves running pods to ambient mode
}

func (a *Around) has(kind, namespace, name string) bool {
	return a.Has != nil && a.Has(kind, namespace, name)
}

// Assigned are made-up addresses by what they were made up for.
type Assigned struct {
	services map[target]string
	pods     map[podSlot]string
	entries  map[entryHost][2]string // IPv4, IPv6
	reserved []string

	routeLabels map[string]map[string]string // by namespace
}

// podSlot is one of a workload's pods: a changed template changes its name.
type podSlot struct {
	workload target
	number   int
}

type entryHost struct {
	entry target
	host  string
}

// NewAssigned has none yet.
func NewAssigned() *Assigned {
	return &Assigned{
		services: map[target]string{}, pods: map[podSlot]string{}, entries: map[entryHost][2]string{},
		routeLabels: map[string]map[string]string{},
	}
}

// Pod gives the address that the numbered pod of a workload is to have.
func (a *Assigned) Pod(kind, namespace, name string, number int, address string) {
	a.pods[podSlot{target{kind, namespace, name}, number}] = address
}

// Service sets the cluster IP for a Service whose manifest specifies none.
func (a *Assigned) Service(namespace, name, address string) {
	a.services[target{"Service", namespace, name}] = address
}

// Reserve keeps new pods from getting these addresses.
func (a *Assigned) Reserve(addresses ...string) { a.reserved = append(a.reserved, addresses...) }
