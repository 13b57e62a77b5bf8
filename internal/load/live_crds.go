package load

import (
	"context"
	"encoding/json"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/gateway-api/pkg/consts"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/background"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

var crdResource = schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"}

// onlyMetadata asks for an object without its spec, which of a CRD is its schema.
const onlyMetadata = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,application/json"

// definedBy are the kinds of which istiod, or the API server, does something else
// from one release or channel of the Gateway API to another (see internal/model/gatewayapi).
var definedBy = []string{"HTTPRoute", "GRPCRoute", "TCPRoute", "TLSRoute", "BackendTLSPolicy"}

// readCRDs learns in which versions the cluster has the kinds of the Gateway API, and
// of which release they are, where that matters. Each is asked for by its name: other
// CRDs are nobody's business.
func (l *live) readCRDs(ctx context.Context) {
	var group background.Group
	for _, k := range routingResources {
		group.Try(func() error { return l.readCRD(ctx, k) })
	}
	if err := group.Err(); err != nil {
		l.requestFailed(err, result.Ref{Kind: "CustomResourceDefinition"},
			"cannot get %s: %s. The Gateway API CRD versions are assumed to be compatible with istiod",
			liveResource(crdResource.Resource, crdResource.Group), l.reason(ctx, crdResource.Resource, err))
	}
}

func (l *live) readCRD(ctx context.Context, k liveKind) error {
	crd := snapshot.CRD{Served: l.servedVersions(k)}
	if len(crd.Served) == 0 {
		return nil
	}
	if slices.Contains(definedBy, k.Kind) {
		about, err := l.metadata(ctx, crdResource, k.resourceName())
		if apierrors.IsNotFound(err) { // something else than a CRD has it
			return nil
		}
		if err != nil {
			return err
		}
		crd.Release, crd.Channel = about.Annotations[consts.BundleVersionAnnotation], about.Annotations[consts.ChannelAnnotation]
	}
	l.builder.AddCRD(k.Kind, crd)
	return nil
}

func (l *live) servedVersions(k liveKind) []string {
	var versions []string
	for gvr := range l.served {
		if gvr.Group == k.Group && gvr.Resource == k.resource {
			versions = append(versions, gvr.Version)
		}
	}
	slices.Sort(versions)
	return versions
}

// metadata gets that of a cluster-scoped object.
func (l *live) metadata(ctx context.Context, gvr schema.GroupVersionResource, name string) (metav1.PartialObjectMetadata, error) {
	var about metav1.PartialObjectMetadata
	answer := l.request(gvr).Name(name).SetHeader("Accept", onlyMetadata).Do(ctx)
	if err := answer.Error(); err != nil {
		return about, err
	}
	text, err := answer.Raw()
	if err != nil {
		return about, err
	}
	return about, json.Unmarshal(text, &about)
}
