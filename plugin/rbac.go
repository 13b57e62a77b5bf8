package plugin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/prometheus"
	"github.com/mesh-audit/mesh-audit/plugin/internal/livereport"
)

const rbacLong = `Print the read-only roles that mesh-audit needs in the current cluster.

The output has a ClusterRole, and a Role for each namespace that runs istiod. Each Role names the
mesh ConfigMaps of the installed revisions, so print the roles again after you add a revision.
Two optional ClusterRoles allow listing all ConfigMaps, to find the hosts that they name, and reading
the logs of all pods, for suggest --proxy-logs.
With --prometheus, another Role allows queries to that Service only.
A comment shows how to bind the roles. This command does not change the cluster.`

const rbacTimeout = time.Minute

func newRBACCommand(g *global) *cobra.Command {
	server := &prometheusFlags{}
	cmd := &cobra.Command{
		Use:        "rbac",
		SuggestFor: []string{"role", "roles", "permissions"},
		Short:      "Print the roles for reading the current cluster",
		Long:       rbacLong,
		Example: `  # Write the roles to a file for a cluster administrator
  kubectl mesh-audit rbac --prometheus auto > mesh-audit-rbac.yaml`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE:              func(cmd *cobra.Command, _ []string) error { return printRoles(cmd.Context(), g, server) },
	}
	server.addServer(cmd, "Also print the Role for this Prometheus: auto or NAMESPACE/SERVICE[:PORT]")
	addOutputFlag(cmd, new(string), "yaml")
	acceptAllFlag(cmd)
	return cmd
}

func printRoles(ctx context.Context, g *global, server *prometheusFlags) error {
	if server.target == "" && server.configFile != "" {
		return usageError("--prometheus-config requires --prometheus")
	}
	g.withoutCluster = "The roles depend on the cluster's Istio revisions. Select a cluster with --context"
	config, err := g.restConfig()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, rbacTimeout)
	defer cancel()
	permissions, err := load.RequiredPermissions(ctx, load.LiveOptions{Config: config, UserAgent: pluginName + "/" + version()})
	if err != nil {
		return g.noCluster(err)
	}
	if permissions.Assumed {
		g.notef("warning: no istiod is visible to you in context %s, so the Role assumes the default revision in istio-system. "+
			"Run this command again after the ClusterRole is bound.", g.contextName(config))
	}
	if server.target == "" {
		return livereport.Roles(g.streams.Out, permissions, nil)
	}
	options, err := server.toOptions(g)
	if err != nil {
		return err
	}
	options.Timeout = cmp.Or(options.Timeout, rbacTimeout)
	rules, err := prometheus.RequiredRules(ctx, options)
	switch {
	case apierrors.IsForbidden(err):
		err = unreadError(errors.New("the output lacks the Role for Prometheus, because you cannot list Services. " +
			"Ask an administrator to run this command, or run it again after the ClusterRole is bound"))
	case err != nil:
		err = unreadError(fmt.Errorf("the output lacks the Role for Prometheus: %w", err))
	}
	return cmp.Or(livereport.Roles(g.streams.Out, permissions, rules), err)
}
