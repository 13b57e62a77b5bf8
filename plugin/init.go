package plugin

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/spf13/cobra"

	"github.com/mesh-audit/mesh-audit/internal/command/setup"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
)

const initLong = `Find the environments in the current repository, and save them in .mesh-audit.yaml.

The other commands then read the default environment, so they need no -f. For each environment,
init prints the Istio version, the gateways and the inputs that are still missing. It also runs the
check without a change, and reports a problem if the check cannot work yet.

init downloads nothing and never replaces a file. If .mesh-audit.yaml exists, --ci writes a job for
the environments that it defines.`

type initFlags struct {
	ci      string
	dryRun  bool
	exclude []string
}

func newInitCommand(g *global) *cobra.Command {
	f := &initFlags{}
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Find a repository's environments and write its settings file",
		Long:  initLong,
		Example: `  # Preview the settings file
  kubectl mesh-audit init --dry-run

  # Write the settings file and a GitHub Actions workflow
  kubectl mesh-audit init --ci github`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("ci") && !slices.Contains(setup.CISystems, f.ci) {
				return usageError("--ci %q: use %s", f.ci, alternatives(setup.CISystems))
			}
			for _, pattern := range f.exclude {
				if pattern == "" || !doublestar.ValidatePattern(pattern) {
					return usageError("--exclude %q: invalid glob pattern", pattern)
				}
			}
			return f.run(cmd.Context(), g)
		},
	}
	cmd.Flags().StringVar(&f.ci, "ci", "", "Also write a CI job that checks every environment: "+alternatives(setup.CISystems))
	cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "Print the files instead of writing them")
	cmd.Flags().StringArrayVar(&f.exclude, "exclude", nil, "Skip files and directories whose name or path matches this glob (repeatable)")
	fixedCompletion(cmd, "ci", setup.CISystems...)
	addOutputFlag(cmd, new(string))
	acceptAllFlag(cmd)
	return cmd
}

func (f *initFlags) run(ctx context.Context, g *global) error {
	out := g.streams.Out
	if f.dryRun { // standard output has only the files
		out = g.streams.ErrOut
	}
	p := textui.New(out, columns(out), g.colored() && !f.dryRun)
	repo, files, err := f.generate(ctx, p)
	if err != nil {
		return err
	}
	if f.dryRun {
		for _, file := range files {
			if _, err := fmt.Fprintf(g.streams.Out, "--- # %s\n%s", file.Name, file.Text); err != nil {
				return err
			}
		}
		return nil
	}
	if err := setup.Create(files); errors.Is(err, fs.ErrExist) {
		return usageError("%w. Use --dry-run to print the new content", err)
	} else if err != nil {
		return unreadError(err)
	}
	for _, file := range files {
		p.Paragraph("Wrote " + file.Name + ". " + repo.NextStep(file))
	}
	p.Paragraph("To check your uncommitted changes, run:")
	p.Indent().Code(repo.CheckCommand())
	return p.Err()
}

// generate returns the files to write, and prints what discovery found.
func (f *initFlags) generate(ctx context.Context, p *textui.Printer) (repo *setup.Repository, files []setup.File, err error) {
	root := setup.Root()
	switch existing := setup.ExistingSettings(root); {
	case existing != "" && f.ci != "":
		file, err := settings.Load(existing)
		if err != nil {
			return nil, nil, usageError("%w", err)
		}
		if len(file.Environments()) == 0 {
			return nil, nil, usageError("%s already exists, but defines no environments. Add those that \"init --dry-run\" prints", existing)
		}
	case existing != "" && !f.dryRun:
		return nil, nil, usageError("%s already exists. Use --dry-run to print the new content", existing)
	default:
		if repo, err = setup.Discover(ctx, root, f.exclude); err != nil {
			return nil, nil, unreadError(err)
		}
		if repo.Print(p); len(repo.Environments) == 0 {
			return nil, nil, unreadError(errors.New("no workloads, Services or Istio resources found in this repository"))
		}
		files = append(files, repo.Settings())
	}
	if f.ci != "" {
		files = append(files, setup.Jobs(f.ci, root, version()))
	}
	return repo, files, nil
}
