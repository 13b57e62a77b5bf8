package plugin

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/saved"
	"github.com/mesh-audit/mesh-audit/plugin/internal/livereport"
)

const snapshotLong = `Save the mesh to a compact file for offline analysis.

Read the file with -f or --on, for example in a CI job that has no cluster access. The results are
the same as for the original cluster or manifests.

A snapshot contains only the data that the analysis needs:
- The specs of Istio resources, including EnvoyFilters and WasmPlugins, with credentials masked.
- Istio's annotations, and the environment variables that affect proxy configuration.
- The hosts and ports of the services that workloads name, without the surrounding values.
- The mesh configuration, with credentials and certificates masked.

It never contains Secrets. Only you can read a new file.`

func newSnapshotCommand(g *global) *cobra.Command {
	f := &inputFlags{scaling: true}
	var output string
	cmd := &cobra.Command{
		Use:   "snapshot -o FILE",
		Short: "Save the mesh to a file for offline analysis",
		Long:  snapshotLong,
		Example: `  # Save the live cluster and analyze it later
  kubectl mesh-audit snapshot -o mesh.snap
  kubectl mesh-audit scope -f mesh.snap`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := f.validate(); err != nil {
				return err
			}
			if output == "" {
				return usageError("snapshot needs a file to write to: -o FILE, or -o - for standard output")
			}
			if slices.Contains([]string{textFormat, "json", "yaml", "wide"}, output) {
				g.notef("warning: writing a snapshot to a file named %q. For this command, -o is a file name, not a format.", output)
			}
			if output != load.Stdin {
				if err := snapshotOutput.checkReplaceable(output); err != nil {
					return usageError("-o: %w", err)
				}
			}
			return writeSnapshot(cmd.Context(), g, f, output)
		},
	}
	f.add(g, cmd, true)
	f.describeNeeds = aboutCluster
	cmd.Flags().VarP(&outputValue{target: &output}, "output", "o", "File to write, or - for standard output")
	acceptAllFlag(cmd)
	_ = cmd.MarkFlagFilename("output", "snap")
	return cmd
}

func writeSnapshot(ctx context.Context, g *global, f *inputFlags, output string) error {
	in, err := f.mesh(ctx, g)
	if err != nil {
		return err
	}
	for _, gap := range gate.Blocking(in.Snapshot.AllGaps()) {
		sayGap(g, gap)
	}
	outcome := gate.Mesh(false, in.Diagnostics, in.Snapshot.AllGaps())
	write := func(w io.Writer) error {
		return saved.Write(w, in.ToSave())
	}
	if output == load.Stdin {
		err = write(g.streams.Out)
	} else if err = keepExisting(output, outcome); err == nil {
		err = userfile.Write(output, 0o600, write)
	}
	if err != nil {
		return unreadError(err)
	}
	if output != load.Stdin {
		g.notef("%s", livereport.Saved(in.Snapshot, output))
	}
	return exitFor(outcome)
}

// keepExisting returns an error if an incomplete result would replace the content of a file.
func keepExisting(name string, outcome result.GateResult) error {
	if outcome == result.GateIncomplete && hasContent(name) {
		return unreadError(fmt.Errorf("%s was not replaced, because the input is incomplete. Fix the input, or write to a new file", name))
	}
	return nil
}
