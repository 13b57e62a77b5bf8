package dataplane

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// ServiceNamed returns the Service that a cluster-internal host refers to for a client, whether or not that Service exists.
func (n *Network) ServiceNamed(client *Pod, host string) result.Ref {
	name, _ := n.In(client.Cluster).parseClusterName(client, strings.ToLower(strings.TrimSuffix(host, ".")))
	return result.Ref{Kind: "Service", Namespace: name.service.namespace, Name: name.service.name, Cluster: client.Cluster}
}
