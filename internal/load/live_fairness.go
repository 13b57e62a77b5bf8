package load

import (
	"context"
	"fmt"
	"maps"
	"sync"

	authenticationv1 "k8s.io/api/authentication/v1"
	flowcontrolv1 "k8s.io/api/flowcontrol/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// fairness looks the names up that stand behind the UIDs in which the API
// server tells what served or rejected a request. Where they may not be read,
// the UIDs are told.
type fairness struct {
	mu    sync.Mutex
	names map[string]string // by UID; empty until they could be read
}

// flowNames returns the names of a priority level and a FlowSchema.
func (l *live) flowNames(ctx context.Context, f flow) (level, schema string) {
	l.fairness.mu.Lock()
	defer l.fairness.mu.Unlock()
	if known := l.fairness.names; known[f.level] == "" || known[f.schema] == "" { // either lookup may have been rejected, too
		l.fairness.names = l.readFlowNames(ctx)
		maps.Copy(l.fairness.names, known)
	}
	name := func(uid string) string {
		if known := l.fairness.names[uid]; known != "" {
			return known
		}
		return "UID " + uid
	}
	return name(f.level), name(f.schema)
}

// readFlowNames asks once, without retries: the server may be rejecting us.
func (l *live) readFlowNames(ctx context.Context) map[string]string {
	names := map[string]string{}
	read := func(resource string, list runtime.Object) bool {
		return l.request(flowcontrolv1.SchemeGroupVersion.WithResource(resource)).MaxRetries(0).Do(ctx).Into(list) == nil
	}
	var schemas flowcontrolv1.FlowSchemaList
	if read("flowschemas", &schemas) {
		for i := range schemas.Items {
			names[string(schemas.Items[i].UID)] = schemas.Items[i].Name
		}
	}
	var levels flowcontrolv1.PriorityLevelConfigurationList
	if read("prioritylevelconfigurations", &levels) {
		for i := range levels.Items {
			names[string(levels.Items[i].UID)] = levels.Items[i].Name
		}
	}
	return names
}

// rejection says which priority level rejected the requests for a resource.
func (l *live) rejection(ctx context.Context, resource string) string {
	f, ok := l.meter.rejectedBy(resource)
	if !ok {
		return "throttled by the API server (too many requests)"
	}
	level, schema := l.flowNames(ctx, f)
	return fmt.Sprintf("rejected by the API server's priority level %s (FlowSchema %s) on every retry", level, schema)
}

// fairnessResources are what the API server sorts requests by.
var fairnessResources = []liveKind{
	{groupKind{Group: flowcontrolv1.GroupName, Kind: "FlowSchema"}, "flowschemas", v1, "the FlowSchemas that assign API " +
		"clients to priority levels"},
	{groupKind{Group: flowcontrolv1.GroupName, Kind: "PriorityLevelConfiguration"}, "prioritylevelconfigurations", v1, "the concurrency " +
		"limits of the API server's priority levels"},
}

func (l *live) readFairness(ctx context.Context) {
	for _, k := range fairnessResources {
		l.read(ctx, k, "")
	}
	// It is created as a question is: nothing is stored.
	review := &authenticationv1.SelfSubjectReview{}
	err := l.client.Post().AbsPath("/apis", authenticationv1.GroupName, "v1", "selfsubjectreviews").Body(review).Do(ctx).Into(review)
	if err != nil {
		l.gap(result.Unread, result.Ref{},
			"cannot identify the current user: %s. As a result, mesh-audit cannot determine the API Priority and Fairness level of its own requests",
			l.reason(ctx, "selfsubjectreviews", err))
		return
	}
	l.user = result.APIUser{Name: review.Status.UserInfo.Username, Groups: review.Status.UserInfo.Groups}
}
