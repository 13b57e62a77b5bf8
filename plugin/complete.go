package plugin

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
)

const completeLong = `Print manifests together with the resources that mesh-audit synthesizes for them.

Manifests have no cluster IPs, Pods, EndpointSlices or status, so mesh-audit generates them. This
command prints the result as YAML, so that you can review or correct these assumptions.

The command prints one cluster, so it has no --remote flag. Run it on each cluster's manifests.

Snapshots are not supported. To list the assumptions in a snapshot, run "scope -f FILE --all".`

func newCompleteCommand(g *global) *cobra.Command {
	f := &inputFlags{Options: &input.Options{Options: load.Options{Whole: true}}}
	cmd := &cobra.Command{
		Use:   "complete (-f FILE | -k DIR | --demo)",
		Short: "Print manifests with synthesized Pods and addresses",
		Long:  completeLong,
		Example: `  # Show the resources that are synthesized for the demo mesh
  kubectl mesh-audit complete --demo

  # Save your manifests with the synthesized resources
  kubectl mesh-audit complete -f manifests/ -R > completed.yaml`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := f.validate(); err != nil {
				return err
			}
			if err := completes(f.Istiod.Env); err != nil {
				return err
			}
			if f.Demo == "" && !f.Files() {
				return usageError("the complete command reads files, not a cluster: specify -f FILE, -k DIR or --demo")
			}
			f.bind(g)
			read, err := f.Objects(cmd.Context())
			if err != nil {
				return inputError(err)
			}
			if read.Saved != nil {
				return usageError(
					"the complete command cannot print a snapshot. Use the original manifests, or list the assumptions with scope -f FILE --all")
			}
			if err := complete.Write(g.streams.Out, read); err != nil {
				return err
			}
			return exitFor(gate.Mesh(false, read.Diagnostics, read.Gaps))
		},
	}
	f.add(g, cmd, false)
	addOutputFlag(cmd, new(string), "yaml")
	acceptAllFlag(cmd)
	return cmd
}

// completes refuses variables of istiod that completion does not heed.
func completes(setEnv []string) error {
	for _, kv := range setEnv {
		if name, _, _ := strings.Cut(kv, "="); !slices.Contains(heeded, name) {
			return usageError("--set-env %s has no effect on the complete command, "+
				"which uses only these istiod variables: %s", name, strings.Join(heeded, " and "))
		}
	}
	return nil
}

// heeded are the variables of istiod that completion depends on: whether
// ServiceEntries get addresses, and the cluster that proxies are told.
var heeded = []string{"PILOT_ENABLE_IP_AUTOALLOCATE", "CLUSTER_ID"}
