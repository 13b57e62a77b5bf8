package load

import (
	"context"
	"errors"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// read lists a kind, in one namespace or (it is empty) all, at the first version that
// the server has. The kind is in the snapshot whole, or there is a gap.
func (l *live) read(ctx context.Context, k liveKind, namespace string) {
	asked := l.mayServeOf(k)
	var err error
	for _, gvr := range asked {
		err = l.readVersion(ctx, k, gvr, namespace)
		if !apierrors.IsNotFound(err) {
			break
		}
	}
	other := l.otherVersion(k)
	switch {
	case len(asked) == 0 && other != "":
		l.unread(k, nil, "the API server serves this resource only in the unsupported API version "+other)
	case len(asked) == 0, apierrors.IsNotFound(err) && !l.served[asked[len(asked)-1]]:
		l.absent(k)
	case err != nil:
		l.unread(k, err, l.reason(ctx, k.resourceName(), err))
	}
}

// absent tells that the API server does not have a kind. Those that many clusters
// lack, or that are not modelled, need not be there.
func (l *live) absent(k liveKind) {
	switch kind := k.definition(); {
	case kind.unmodelled, kind.optional:
	case kind.spec != nil:
		l.gap(result.Assumed, result.Ref{Kind: k.Kind},
			"the %s CRD is not installed in the cluster, so the analysis has no data on %s", kindName(k.groupKind), k.facts)
	default: // every Kubernetes has it
		l.unread(k, nil, "the API server does not serve this resource")
	}
}

func (l *live) unread(k liveKind, err error, why string) {
	if k.groupKind == networkPolicy { // optional, because existing roles may not grant it
		l.builder.NetworkPoliciesUnread()
		l.gap(result.Assumed, result.Ref{Kind: k.Kind}, "cannot list %s: %s; NetworkPolicies are not evaluated", k.resourceName(), why)
		return
	}
	if k.groupKind == scaledObjects.groupKind && !l.lacksScaledObjects {
		l.lacksScaledObjects = true
		l.gap(result.Assumed, result.Ref{Kind: k.Kind},
			"cannot list %s: %s; workloads that KEDA scaled to zero are treated as retired", k.resourceName(), why)
		return
	}
	if isCaller(k.groupKind) {
		l.gap(result.Assumed, result.Ref{Kind: k.Kind}, "cannot list %s: %s; %s are not checked", k.resourceName(), why, k.facts)
		return
	}
	l.requestFailed(err, result.Ref{Kind: k.Kind}, "cannot list %s: %s; the analysis has no data on %s", k.resourceName(), why, k.facts)
}

// mayServeOf are the versions of a kind that are worth asking for.
func (l *live) mayServeOf(k liveKind) (list []schema.GroupVersionResource) {
	for _, version := range k.versions {
		gvr := schema.GroupVersionResource{Group: k.Group, Version: version, Resource: k.resource}
		if l.mayServe(gvr) {
			list = append(list, gvr)
		}
	}
	if version := l.otherVersion(k); len(list) == 0 && version != "" && kinds[k.groupKind].unmodelled {
		return []schema.GroupVersionResource{{Group: k.Group, Version: version, Resource: k.resource}}
	}
	return list
}

// otherVersion is a version at which the API server has a kind; empty: it has none.
func (l *live) otherVersion(k liveKind) string {
	if versions := l.servedVersions(k); len(versions) > 0 {
		return versions[0]
	}
	return ""
}

func (k *liveKind) resourceName() string { return liveResource(k.resource, k.Group) }

// liveResource is resource.group, as kubectl writes it.
func liveResource(resource, group string) string {
	if group == "" {
		return resource
	}
	return resource + "." + group
}

// readVersion lists all pages into a builder of their own. A list that expires
// on the way is begun again, once.
func (l *live) readVersion(ctx context.Context, k liveKind, gvr schema.GroupVersionResource, namespace string) error {
	b, err := l.pages(ctx, k, gvr, namespace)
	if apierrors.IsResourceExpired(err) || apierrors.IsGone(err) {
		b, err = l.pages(ctx, k, gvr, namespace)
	}
	if err != nil {
		return err
	}
	l.builder.Absorb(b)
	return nil
}

func (l *live) pages(ctx context.Context, k liveKind, gvr schema.GroupVersionResource, namespace string) (*snapshot.Builder, error) {
	b := snapshot.NewBuilder()
	return b, l.eachObject(ctx, k, gvr, namespace, b, func(obj runtime.Object) error {
		if m, hasMetadata := obj.(metav1.Object); hasMetadata && k.Kind == "Sidecar" && l.options.OnSidecar != nil {
			l.options.OnSidecar(m)
		}
		return k.accept(b, obj)
	})
}

// eachObject visits the objects of all pages. Those that cannot be decoded become gaps of b.
func (l *live) eachObject(
	ctx context.Context, k liveKind, gvr schema.GroupVersionResource, namespace string, b *snapshot.Builder, visit func(runtime.Object) error,
) error {
	size := l.options.PageSize
	if k.groupKind == appConfigMaps.groupKind {
		size = min(size, configMapPageSize)
	}
	options := metav1.ListOptions{Limit: size}
	seen := map[string]bool{} // continue tokens
	for n := 0; ; {
		page, err := l.page(ctx, k, gvr, namespace, options, b)
		if broken(ctx, err) {
			page, err = l.page(ctx, k, gvr, namespace, options, b)
		}
		if err == nil {
			err = ctx.Err()
		}
		if apierrors.IsNotFound(err) && options.Continue != "" {
			err = errors.New("the resource type disappeared while it was being listed: " + oneLine(err))
		}
		if err != nil {
			return err
		}
		before := n
		list, err := meta.ListAccessor(page)
		if err != nil {
			return fmt.Errorf("the API server's response is not a list of resources: %w", err)
		}
		err = meta.EachListItem(page, func(obj runtime.Object) error {
			n++
			return visit(obj)
		})
		if err != nil {
			return err
		}
		l.meter.page(k.resourceName(), n-before)
		l.progress(k.resource, n)
		options.Continue = list.GetContinue()
		if options.Continue == "" {
			return nil
		}
		if seen[options.Continue] {
			return errors.New("the API server returned the same page of results twice")
		}
		seen[options.Continue] = true
		options.Limit = nextPage(list, size)
	}
}

// nextPage is how many objects the page after this one may have: those that are
// left, where they are no more than a tenth over a page.
func nextPage(list metav1.ListInterface, size int64) int64 {
	if left := list.GetRemainingItemCount(); left != nil && *left > size && *left <= size+size/10 {
		return *left
	}
	return size
}

// broken reports whether a page did not come whole, for a reason that may have
// passed: it is asked for once more. What client-go itself asks for again (a
// connection that is refused or closed before there is an answer, 429, 5xx with
// Retry-After) is not.
func broken(ctx context.Context, err error) bool {
	return errors.Is(err, errBrokeOff) && ctx.Err() == nil && !errors.Is(err, context.DeadlineExceeded)
}

// reason says in a few words why the requests for a resource failed.
func (l *live) reason(ctx context.Context, resource string, err error) string {
	switch {
	case errors.Is(err, errTooLarge):
		return errTooLarge.Error() + fmt.Sprintf(" (more than %d MB for a page of %d objects; reduce --chunk-size)",
			l.options.MaxAnswer/1_000_000, l.options.PageSize)
	case apierrors.IsTooManyRequests(err):
		return l.rejection(ctx, resource)
	case errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil:
		return "the API server sent no complete response within --request-timeout"
	case errors.Is(err, context.DeadlineExceeded):
		return "reading the cluster took longer than --timeout allows"
	case errors.Is(err, context.Canceled):
		return "cancelled"
	case errors.Is(err, errBrokeOff):
		return errBrokeOff.Error() + ", twice"
	case apierrors.IsForbidden(err):
		return "forbidden: " + oneLine(err)
	default:
		return oneLine(err)
	}
}

func oneLine(err error) string {
	return strings.Join(strings.Fields(err.Error()), " ")
}
