package install

import (
	"cmp"
	"maps"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// primaryMembership returns the annotations that record a primary's multicluster values.
func primaryMembership(v tree) tree {
	var role string
	switch {
	case cmp.Or(text(v, "env.EXTERNAL_ISTIOD"), text(v, "global.externalIstiod")) == "true":
		role = snapshot.RoleExternal
	case truthy(v, "global.meshID") && truthy(v, "global.multiCluster.clusterName") && truthy(v, "global.network"):
		role = snapshot.RolePeer
	}
	return withoutEmpty(tree{
		snapshot.RoleAnnotation: role, snapshot.NetworkAnnotation: text(v, "global.network"),
		snapshot.CAAddressAnnotation: text(v, "global.caAddress"),
	})
}

// remoteWebhook translates the remote profile, which installs a webhook that calls the istiod of another cluster.
func remoteWebhook(v tree) tree {
	url := text(v, "istiodRemote.injectionURL")
	server, _, _ := strings.Cut(url, "/inject")
	path := cmp.Or(url, text(v, "istiodRemote.injectionPath"))
	annotations := withoutEmpty(tree{
		snapshot.RoleAnnotation:           snapshot.RoleRemote,
		snapshot.ClusterIDAnnotation:      cmp.Or(injectionParameter(path, "cluster"), text(v, "global.multiCluster.clusterName")),
		snapshot.NetworkAnnotation:        injectionParameter(path, "net"),
		snapshot.PrimaryAddressAnnotation: strings.TrimSpace(text(v, "global.remotePilotAddress") + " " + server),
	})
	if truthy(v, "global.configCluster") {
		annotations[snapshot.ConfigClusterAnnotation] = "true"
	}
	hook := webhook(revisioned("istio-sidecar-injector", v), "namespace.sidecar-injector.istio.io", tree{revisionLabel: revisionOf(v)})
	set(hook, "metadata.annotations", annotations)
	return hook
}

// injectionParameter returns a value from a path such as /inject/cluster/west/net/b (Istio pkg/kube/inject/webhook.go, parseInjectEnvs).
func injectionParameter(path, name string) string {
	_, parameters, _ := strings.Cut(path, "/inject/")
	parts := strings.Split(parameters, "/")
	for i := 0; i+1 < len(parts); i += 2 {
		if parts[i] == name {
			return strings.ReplaceAll(parts[i+1], "--slash--", "/")
		}
	}
	return ""
}

func withoutEmpty(t tree) tree {
	maps.DeleteFunc(t, func(_ string, value any) bool { return value == "" })
	return t
}
