package plugin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/spf13/cobra"

	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/plugin/internal/setup"
)

const initLong = `Find the environments in the current repository, and save them in .mesh-audit.yaml.

The other commands then read the default environment, so they need no -f. For each environment,
init prints the Istio version, the gateways and the inputs that are still missing. It also runs the
check without a change and with a trial break, and reports a problem if the check cannot work yet.

If a generator produces your manifests, specify its command with --render. init tries the command,
and writes it into the CI job.

init downloads nothing and never replaces a file. If .mesh-audit.yaml exists, init tries the check
of its environments again, so repeat the command after you fix a problem. With --ci, it then writes
the job. Without --ci, it has nothing to write, and exits with 2.`

type initFlags struct {
	ci      string
	render  string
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
  kubectl mesh-audit init --ci github

  # Check the output of a generator
  kubectl mesh-audit init --ci github --render 'jsonnet -y main.jsonnet'`,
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
			if cmd.Flags().Changed("render") && strings.TrimSpace(f.render) == "" {
				return usageError("--render must not be empty")
			}
			if f.render != "" && setup.Root() != "." {
				return usageError("run init --render in the repository's root, because a CI job runs the command there")
			}
			return f.run(cmd.Context(), g)
		},
	}
	cmd.Flags().StringVar(&f.ci, "ci", "", "Also write a CI job that checks every environment: "+alternatives(setup.CISystems))
	cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "Print the files instead of writing them")
	cmd.Flags().StringArrayVar(&f.exclude, "exclude", nil, "Skip files and directories whose name or path matches this glob (repeatable)")
	cmd.Flags().StringVar(&f.render, "render", "", renderUsage)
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
	repo, files, err := f.generate(ctx, p, g.streams.ErrOut)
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
	verb := "Wrote "
	if !slices.ContainsFunc(files, func(file setup.File) bool { return !file.IsCurrent() }) {
		verb = "Kept "
	}
	if err := setup.Create(files); errors.Is(err, fs.ErrExist) {
		return usageError("%w. Use --dry-run to print the new content", err)
	} else if err != nil {
		return unreadError(err)
	}
	for _, file := range files {
		p.Paragraph(verb + file.Name + ". " + repo.NextStep(file))
	}
	p.Paragraph("To check your uncommitted changes, run:")
	p.Indent().Code(repo.CheckCommand())
	return p.Err()
}

// generate returns the files to write, and prints what discovery found.
func (f *initFlags) generate(ctx context.Context, p *textui.Printer, log io.Writer,
) (repo *setup.Repository, files []setup.File, err error) {
	root := setup.Root()
	switch existing := setup.ExistingSettings(root); {
	case existing != "" && (f.ci != "" || !f.dryRun):
		file, err := settings.Load(existing)
		if err != nil {
			return nil, nil, usageError("%w", err)
		}
		if len(file.WithInput(f.render != "")) == 0 {
			return nil, nil, usageError("%s already exists, but defines no environments with manifests. "+
				`Add those that "init --dry-run" prints, or specify --render`, existing)
		}
		repo, err = setup.FromSettings(ctx, file, f.render, log)
		if err != nil {
			return nil, nil, unreadError(err)
		}
		repo.PrintObstacles(p)
		if f.ci == "" {
			return nil, nil, usageError("%s already exists, so nothing was written. %s "+
				"Use --ci to write a CI job, or --dry-run to print new settings", existing, repo.TrialResult())
		}
	default:
		if f.render == "" {
			repo, err = setup.Discover(ctx, root, f.exclude)
		} else {
			repo, err = setup.FromGenerator(ctx, f.render, log)
		}
		if err != nil {
			return nil, nil, unreadError(err)
		}
		if repo.Print(p); len(repo.Environments) == 0 {
			return nil, nil, unreadError(errors.New("no workloads, Services or Istio resources found in this repository. " +
				"If a generator produces them, run init with --render COMMAND"))
		}
		files = append(files, repo.Settings())
	}
	if f.ci != "" {
		files = append(files, repo.Jobs(f.ci, version()))
	}
	return repo, files, nil
}
