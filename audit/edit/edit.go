// Package edit applies a suggested YAML fix to a copy of a mesh, so that the fix can be verified.
package edit

import (
	"bytes"
	"encoding/json"
	"fmt"
	"time"

	networking "istio.io/api/networking/v1alpha3"
	security "istio.io/api/security/v1beta1"
	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	securityv1 "istio.io/client-go/pkg/apis/security/v1"
	corev1 "k8s.io/api/core/v1"
	netv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/runtime"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

type (
	virtualServices  = []snapshot.Config[*networking.VirtualService]
	destinationRules = []snapshot.Config[*networking.DestinationRule]
	gateways         = []snapshot.Config[*networking.Gateway]
	sidecars         = []snapshot.Config[*networking.Sidecar]

	authorizationPolicies  = []snapshot.Config[*security.AuthorizationPolicy]
	requestAuthentications = []snapshot.Config[*security.RequestAuthentication]
	peerAuthentications    = []snapshot.Config[*security.PeerAuthentication]
)

// kind is one whose objects can be edited.
type kind struct {
	find func(*snapshot.Snapshot, snapshot.Key) (*snapshot.Meta, any)
	make func() runtime.Object
}

var kinds = map[string]kind{
	"Service":               {in(func(s *snapshot.Snapshot) []snapshot.Config[*corev1.ServiceSpec] { return s.Services }), func() runtime.Object { return &corev1.Service{} }},
	"VirtualService":        {in(func(s *snapshot.Snapshot) virtualServices { return s.VirtualServices }), func() runtime.Object { return &networkingv1.VirtualService{} }},
	"DestinationRule":       {in(func(s *snapshot.Snapshot) destinationRules { return s.DestinationRules }), func() runtime.Object { return &networkingv1.DestinationRule{} }},
	"Gateway":               {in(func(s *snapshot.Snapshot) gateways { return s.Gateways }), func() runtime.Object { return &networkingv1.Gateway{} }},
	"Sidecar":               {in(func(s *snapshot.Snapshot) sidecars { return s.Sidecars }), func() runtime.Object { return &networkingv1.Sidecar{} }},
	"AuthorizationPolicy":   {in(func(s *snapshot.Snapshot) authorizationPolicies { return s.AuthorizationPolicies }), func() runtime.Object { return &securityv1.AuthorizationPolicy{} }},
	"RequestAuthentication": {in(func(s *snapshot.Snapshot) requestAuthentications { return s.RequestAuthentications }), func() runtime.Object { return &securityv1.RequestAuthentication{} }},
	"PeerAuthentication":    {in(func(s *snapshot.Snapshot) peerAuthentications { return s.PeerAuthentications }), func() runtime.Object { return &securityv1.PeerAuthentication{} }},
	"ServiceEntry": {func(s *snapshot.Snapshot, k snapshot.Key) (*snapshot.Meta, any) {
		if found := snapshot.Find(s.ServiceEntries, k); found != nil {
			return &found.Meta, found.Spec
		}
		return nil, nil
	}, func() runtime.Object { return &networkingv1.ServiceEntry{} }},
	"NetworkPolicy": {
		in(func(s *snapshot.Snapshot) []snapshot.Config[*netv1.NetworkPolicySpec] { return s.NetworkPolicies }),
		func() runtime.Object { return &netv1.NetworkPolicy{} },
	},
	"Namespace": {func(s *snapshot.Snapshot, k snapshot.Key) (*snapshot.Meta, any) {
		if found := snapshot.Find(s.Namespaces, k); found != nil {
			return &found.Meta, nil
		}
		return nil, nil
	}, func() runtime.Object { return &corev1.Namespace{} }},
	snapshot.GatewayKind: {routing, func() runtime.Object { return &gatewayv1.Gateway{} }},
	"HTTPRoute":          {routing, func() runtime.Object { return &gatewayv1.HTTPRoute{} }},
	"GRPCRoute":          {routing, func() runtime.Object { return &gatewayv1.GRPCRoute{} }},
	"TLSRoute":           {routing, func() runtime.Object { return &gatewayv1.TLSRoute{} }},
	"TCPRoute":           {routing, func() runtime.Object { return &gatewayv1.TCPRoute{} }},
	"ReferenceGrant":     {routing, func() runtime.Object { return &gatewayv1.ReferenceGrant{} }},
}

func routing(s *snapshot.Snapshot, k snapshot.Key) (*snapshot.Meta, any) {
	if found := snapshot.Find(s.Routing, k); found != nil {
		return &found.Meta, found.Spec
	}
	return nil, nil
}

func in[S any](list func(*snapshot.Snapshot) []snapshot.Config[S]) func(*snapshot.Snapshot, snapshot.Key) (*snapshot.Meta, any) {
	return func(s *snapshot.Snapshot, k snapshot.Key) (*snapshot.Meta, any) {
		if found := snapshot.Find(list(s), k); found != nil {
			return &found.Meta, found.Spec
		}
		return nil, nil
	}
}

// Apply returns a copy of the mesh with a fix made: what Fix.YAML has is added to the
// place that Fix.Field names, items to a list, fields to an object; without a field it
// is a new object. The copy shares with the mesh what it does not change.
func Apply(snap *snapshot.Snapshot, fix *result.Fix) (*snapshot.Snapshot, error) {
	if name := fix.Object.Cluster; snap.OfCluster(name) != snap {
		edited, err := Apply(snap.In(name), fix)
		if err != nil {
			return nil, err
		}
		edited.MarkRemote(name)
		return snap.WithCluster(name, edited), nil
	}
	key := snapshot.Key{Kind: fix.Object.Kind, Namespace: fix.Object.Namespace, Name: fix.Object.Name}
	of, known := kinds[key.Kind]
	if !known {
		return nil, fmt.Errorf("cannot edit resources of kind %s", key.Kind)
	}
	changed := of.make()
	meta, spec := of.find(snap, key)
	switch {
	case fix.Field == "" && meta == nil:
		if err := yaml.Unmarshal([]byte(fix.YAML), changed); err != nil {
			return nil, err
		}
		return merge(snap, changed, key, result.Source{}), nil
	case fix.Field == "":
		return nil, fmt.Errorf("%s %s/%s already exists", key.Kind, key.Namespace, key.Name)
	case meta == nil:
		return nil, fmt.Errorf("cannot edit %s %s/%s, because the resource is not in the input", key.Kind, key.Namespace, key.Name)
	}
	object, err := plain(meta, spec)
	if err != nil {
		return nil, err
	}
	var value any
	if err := yaml.Unmarshal([]byte(fix.YAML), &value); err != nil {
		return nil, fmt.Errorf("cannot edit %s: %w", fix.Field, err)
	}
	original, err := json.Marshal(object)
	if err != nil {
		return nil, err
	}
	if err := set(object, fix.Field, value); err != nil {
		return nil, err
	}
	text, err := json.Marshal(object)
	if err != nil {
		return nil, err
	}
	if bytes.Equal(text, original) {
		return nil, fmt.Errorf("%s of %s %s/%s already has this value", fix.Field, key.Kind, key.Namespace, key.Name)
	}
	if err := json.Unmarshal(text, changed); err != nil {
		return nil, err
	}
	return merge(snap, changed, key, meta.Source), nil
}

// merge puts an object into a copy of the mesh, in place of the one with the key.
func merge(snap *snapshot.Snapshot, object runtime.Object, key snapshot.Key, from result.Source) *snapshot.Snapshot {
	b := snapshot.NewBuilder()
	b.Add(object, from)
	added := b.Build()
	if key.Kind != "Namespace" {
		added.Namespaces = nil // those that are only mentioned
	}
	if old := snapshot.Find(snap.ServiceEntries, key); old != nil && len(added.ServiceEntries) == 1 {
		added.ServiceEntries[0].Allocated = old.Allocated
	}
	if old := snapshot.Find(snap.Routing, key); old != nil && len(added.Routing) == 1 {
		added.Routing[0].Address = old.Address // a waypoint without an address is bypassed
	}
	out := *snap
	rows := added.Tables()
	for i, t := range out.Tables() {
		t.Merge(rows[i], func(m *snapshot.Meta) bool { return m.Key() == key })
	}
	return &out
}

// plain is an object as decoded JSON, with what the snapshot keeps of it.
func plain(meta *snapshot.Meta, spec any) (map[string]any, error) {
	text, err := json.Marshal(spec)
	if err != nil {
		return nil, err
	}
	var fields any
	if err := json.Unmarshal(text, &fields); err != nil {
		return nil, err
	}
	metadata := map[string]any{"name": meta.Name, "namespace": meta.Namespace, "labels": texts(meta.Labels), "annotations": texts(meta.Annotations)}
	if meta.Created != 0 {
		metadata["creationTimestamp"] = time.Unix(meta.Created, 0).UTC().Format(time.RFC3339)
	}
	return map[string]any{"metadata": metadata, "spec": fields}, nil
}

func texts(m map[string]string) map[string]any {
	out := make(map[string]any, len(m))
	for k, v := range m {
		out[k] = v
	}
	return out
}
