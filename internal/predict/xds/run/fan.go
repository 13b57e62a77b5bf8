package run

import (
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// Fan divides a list's bytes: to each service that a resource, or a part of it,
// is sent for, and the rest. The services are indices into Projection.Services.
type Fan struct {
	Services []int32
	Bytes    []int64 // by position in Services
	Rest     int64
}

// FanIndex numbers services, and adds up what is sent for each.
type FanIndex struct {
	Names   []mesh.HostNamespace
	ids     map[mesh.HostNamespace]int32
	byIndex []int32 // by mesh.Service.Index: id + 1; 0: not numbered yet
	at      []int32 // by id: position + 1 in the Fan that is being made
}

func (x *FanIndex) id(name mesh.HostNamespace) int32 {
	id, ok := x.ids[name]
	if !ok {
		if x.ids == nil {
			x.ids = map[mesh.HostNamespace]int32{}
		}
		id = int32(len(x.Names)) //nolint:gosec // far fewer services
		x.ids[name] = id
		x.Names = append(x.Names, name)
		x.at = append(x.at, 0)
	}
	return id
}

// ServiceID is the number of the service that the scope knows by a host name.
func (r *Run) ServiceID(s *scope.Scope, host string) int32 {
	x := &r.Fans
	svc := s.Service(host)
	if svc == nil || svc.Service == nil {
		return x.id(mesh.HostNamespace{Host: host})
	}
	if x.byIndex == nil {
		x.byIndex = make([]int32, len(r.View.Services))
	}
	if i := svc.Index; i < len(x.byIndex) && r.View.Services[i] == svc.Service {
		if x.byIndex[i] == 0 {
			x.byIndex[i] = x.id(mesh.HostNamespace{Host: host, Namespace: svc.Namespace}) + 1
		}
		return x.byIndex[i] - 1
	}
	return x.id(mesh.HostNamespace{Host: host, Namespace: svc.Namespace})
}

// Add counts bytes that are sent for a service, by its number.
func (x *FanIndex) Add(f *Fan, id int32, bytes int64) {
	if x.at[id] == 0 {
		f.Services, f.Bytes = append(f.Services, id), append(f.Bytes, 0)
		x.at[id] = int32(len(f.Services)) //nolint:gosec // far fewer services
	}
	f.Bytes[x.at[id]-1] += bytes
}

// Done ends the making of f.
func (x *FanIndex) Done(f *Fan) *Fan {
	for _, id := range f.Services {
		x.at[id] = 0
	}
	return f
}
