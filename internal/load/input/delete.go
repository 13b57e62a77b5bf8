package input

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// deletions are the objects of --delete and --prune. With an error, it still returns those that it found.
func (c *comparison) deletions(base *snapshot.Snapshot, files *load.Result) ([]snapshot.Key, error) {
	out, err := c.namedDeletions(base, files)
	if c.Prune != nil {
		out = append(out, c.prunedFrom(base, sets.New(overlay.KeysOf(files)...))...)
	}
	return out, err
}

// namedDeletions returns the objects of --delete, and the error for the first value that names none.
func (c *comparison) namedDeletions(base *snapshot.Snapshot, files *load.Result) (out []snapshot.Key, failure error) {
	if len(c.Delete) == 0 {
		return nil, nil
	}
	given := sets.New(overlay.KeysOf(files)...)
	all := append(overlay.Keys(base, func(*snapshot.Meta) bool { return true }), overlay.Owners(base)...)
	for _, text := range c.Delete {
		text, cluster, qualified := strings.Cut(text, "@")
		if qualified && cluster != mesh.LocalCluster(base) {
			continue // see deleteInRemotes
		}
		k, err := findKey(all, text, c.Namespace)
		switch {
		case err != nil && !qualified && len(c.Remotes)+len(c.HeadRemotes)+len(base.Remotes) > 0:
			err = fmt.Errorf("%w. For a resource in a remote cluster, append @CLUSTER", err)
		case given.Has(k):
			err = misuse("--delete %s: cannot delete a resource that the -f or -k manifests also define", text)
		case err == nil:
			out = append(out, k)
		}
		failure = cmp.Or(failure, err)
	}
	return out, failure
}

// prunedFrom returns the objects of base that --prune selects, and that are not given.
func (c *comparison) prunedFrom(base *snapshot.Snapshot, given sets.Set[snapshot.Key]) []snapshot.Key {
	prunes := c.pruning(given)
	return slices.DeleteFunc(overlay.Keys(base, func(m *snapshot.Meta) bool { return prunes(m.Namespace, m.Labels) }), given.Has)
}

// pruning returns a test for the objects that have the labels of --prune, where kubectl apply --prune looks for them:
// in the namespaces that the files name, and among the cluster-scoped ones unless -n is given (kubectl pkg/cmd/apply/prune.go).
func (c *comparison) pruning(given sets.Set[snapshot.Key]) func(namespace string, own labels.Set) bool {
	only := c.Namespace
	visited := map[string]bool{"": only == ""}
	for k := range given {
		if k.Namespace != "" && (only == "" || k.Namespace == only) {
			visited[k.Namespace] = true
		}
	}
	return func(namespace string, own labels.Set) bool { return visited[namespace] && c.Prune.Matches(own) }
}

// findKey finds the object that KIND/NAMESPACE/NAME, or KIND/NAME of a cluster-
// scoped one or one of the namespace of -n, names: kinds as kubectl takes them,
// in any case, as plural or short.
func findKey(all []snapshot.Key, text, namespace string) (snapshot.Key, error) {
	parts := strings.Split(text, "/")
	if len(parts) < 2 || len(parts) > 3 || slices.Contains(parts, "") {
		return snapshot.Key{}, misuse("--delete %q: use KIND/NAMESPACE/NAME (KIND/NAME if it is cluster-scoped)", text)
	}
	namespaces := []string{"", namespace}
	if len(parts) == 3 {
		namespaces = parts[1:2]
	}
	kinds := map[string]bool{}
	known := false
	closest := ""
	for _, k := range all {
		kinds[k.Kind] = true
		if !IsKind(k.Kind, parts[0]) {
			continue
		}
		known = true
		if k.Name == parts[len(parts)-1] && slices.Contains(namespaces, k.Namespace) {
			return k, nil
		}
		name := parts[len(parts)-1]
		if closest == "" && (k.Name == name || slices.Contains(namespaces, k.Namespace) && snapshot.Nearly(k.Name, name)) {
			closest = ". Did you mean " + path.Join(parts[0], k.Namespace, k.Name) + "?"
		}
	}
	if !known {
		return snapshot.Key{}, misuse("--delete %s: the mesh before the change has no resources of kind %q. Available kinds: %s",
			text, parts[0], strings.Join(slices.Sorted(maps.Keys(kinds)), ", "))
	}
	return snapshot.Key{}, misuse("--delete %s: resource not found in the mesh before the change%s",
		text, cmp.Or(closest, " (to delete Pods or endpoints, delete the workload or Service that owns them)"))
}

// shortKinds are the short names that kubectl knows.
var shortKinds = map[string]string{
	"ns": "Namespace", "no": "Node", "svc": "Service", "po": "Pod", "cm": "ConfigMap", "deploy": "Deployment", "sts": "StatefulSet",
	"ds": "DaemonSet", "rs": "ReplicaSet", "cj": "CronJob", "vs": "VirtualService", "dr": "DestinationRule", "se": "ServiceEntry",
	"we": "WorkloadEntry", "wg": "WorkloadGroup", "gw": "Gateway", "pa": "PeerAuthentication", "ra": "RequestAuthentication",
	"ap": "AuthorizationPolicy", "telemetry": "Telemetry", "ing": "Ingress.networking.k8s.io", "gtw": snapshot.GatewayKind,
}

// IsKind reports whether a name is one that kubectl accepts for a kind.
func IsKind(kind, typed string) bool {
	typed = strings.ToLower(typed)
	if strings.EqualFold(shortKinds[typed], kind) {
		return true
	}
	kind = strings.ToLower(kind)
	short, _, _ := strings.Cut(kind, ".")
	plural := short + "s"
	switch {
	case strings.HasSuffix(short, "y") && !strings.HasSuffix(short, "ay"):
		plural = strings.TrimSuffix(short, "y") + "ies"
	case strings.HasSuffix(short, "ss"):
		plural = short + "es"
	}
	bare, group, grouped := strings.Cut(typed, ".")
	if grouped && !strings.HasPrefix(kind, short+"."+group) && !strings.HasSuffix(group, "istio.io") && strings.Contains(kind, ".") {
		return false
	}
	return bare == short || bare == plural
}
