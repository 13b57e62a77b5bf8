package plugin

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"k8s.io/client-go/rest"

	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// connectionFlags select the cluster and the user. Suggested commands repeat them. None of them holds a token or password.
var connectionFlags = []string{
	"kubeconfig", "context", "cluster", "user", "server", "as", "as-group", "as-uid", "as-user-extra", "request-timeout",
	"certificate-authority", "client-certificate", "client-key", "tls-server-name", "insecure-skip-tls-verify",
}

// isConnectionFlag is false for a --server URL that contains credentials.
func isConnectionFlag(flag *pflag.Flag) bool {
	return slices.Contains(connectionFlags, flag.Name) && (flag.Name != "server" || !strings.Contains(flag.Value.String(), "@"))
}

// withConnection appends the connection flags of the command line to a suggested command.
func (g *global) withConnection(command string) string {
	flags := flagArguments(g.command.Flags(), func(name string) bool { return isConnectionFlag(g.command.Flag(name)) })
	return strings.TrimSpace(command + " " + shell.Join(flags...))
}

// contextName returns the kubeconfig context. If a flag replaces its cluster, or inside a pod, it returns the API server's address.
func (g *global) contextName(config *rest.Config) string {
	raw, _ := g.config.ToRawKubeConfigLoader().RawConfig() // restConfig has reported any error
	if name := cmp.Or(*g.config.Context, raw.CurrentContext); name != "" && *g.config.APIServer+*g.config.ClusterName == "" {
		return name
	}
	if address, err := url.Parse(config.Host); err == nil {
		address.User = nil
		return address.String()
	}
	return config.Host
}

// kubectlNamespace returns the namespace that kubectl would use.
func (g *global) kubectlNamespace() string {
	namespace, _, _ := g.config.ToRawKubeConfigLoader().Namespace() // without a kubeconfig, there is none
	return namespace
}

// applyNamespace returns the namespace that the kubeconfig context specifies for manifests without one, or "".
func (g *global) applyNamespace() string {
	raw, _ := g.config.ToRawKubeConfigLoader().RawConfig() // reading the cluster reports any error
	if current := raw.Contexts[cmp.Or(*g.config.Context, raw.CurrentContext)]; current != nil {
		return current.Namespace
	}
	return ""
}

// selectedNamespace returns the namespace to which -n and -A limit a report, or "" for all namespaces.
func (g *global) selectedNamespace() string {
	if g.allNamespaces {
		return ""
	}
	return g.namespace()
}

// preferredNamespace returns the namespace in which a name is looked up first. It is empty until a cluster has been read.
func (g *global) preferredNamespace() string {
	if g.context == "" || g.allNamespaces {
		return ""
	}
	return g.kubectlNamespace()
}

// namespaceOfService returns the namespace for a Service name without one, or "" to search all namespaces.
func (g *global) namespaceOfService(snap *snapshot.Snapshot, name string) string {
	preferred := g.preferredNamespace()
	if snapshot.Find(snap.Services, snapshot.Key{Kind: "Service", Namespace: preferred, Name: name}) != nil {
		return preferred
	}
	return g.selectedNamespace()
}

// requireIstio rejects a live cluster without Istio, which usually means a wrong context, unless the input adds Istio to it.
func (g *global) requireIstio(analyzed *snapshot.Snapshot) error {
	if !g.lacksIstio || analyzed == nil || slices.Contains([]string{"snapshot", "apf"}, g.command.Name()) {
		return nil
	}
	if len(analyzed.Istiods)+len(analyzed.Webhooks)+len(analyzed.Remotes) > 0 || analyzed.Overrides.IstioVersion != "" {
		return nil
	}
	return unreadError(fmt.Errorf("context %s has no istiod, sidecar injector or proxy.\n"+
		"Select another cluster with --context. To analyze this cluster anyway, specify --istio-version", g.context))
}

// noteUnreadConfigMaps accepts nil, for a saved report.
func (g *global) noteUnreadConfigMaps(snap *snapshot.Snapshot) {
	if snap != nil && !g.quiet && livecluster.HasUnreadConfigMaps(snap) {
		g.once("note: the cluster's ConfigMaps were not read, so hosts that only they name are unknown. " +
			"To print the optional role, run: " + g.withConnection("kubectl mesh-audit rbac"))
	}
}
