package plugin

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/mesh-audit/mesh-audit/audit/input"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/accept"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/shared/shell"
	"github.com/mesh-audit/mesh-audit/report"
)

// suggestedAcceptedDir is the directory that messages propose for accepted changes.
const suggestedAcceptedDir = ".mesh-audit/accepted"

// acceptFlags control accepted changes.
type acceptFlags struct {
	dir, reason string
	command     string // repeats the comparison
}

func (f *acceptFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.dir, "accepted", "",
		"Directory of accepted changes. Results that a new or edited file covers do not fail the check")
	cmd.Flags().StringVar(&f.reason, "accept", "", "Accept the current results for this reason, by writing a file to the --accepted directory")
	_ = cmd.MarkFlagDirname("accepted")
}

// recordCommand keeps the arguments that select the meshes and the checks. Call it before the settings set any flag.
// Reports are posted in public, so the command has no credentials or variable values.
func (f *acceptFlags) recordCommand(cmd *cobra.Command) {
	words := []string{cmd.CommandPath(), shell.Join(cmd.Flags().Args()...)}
	cmd.Flags().Visit(func(flag *pflag.Flag) {
		global := cmd.InheritedFlags().Lookup(flag.Name) != nil && !slices.Contains([]string{"namespace", "context", "settings"}, flag.Name)
		if global || slices.Contains([]string{"output", "all", "show", "type", "settings-from", "accept"}, flag.Name) {
			return
		}
		name, values := "--"+flag.Name, []string{flag.Value.String()}
		if flag.Shorthand != "" {
			name = "-" + flag.Shorthand
		}
		if list, ok := flag.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		for _, value := range values {
			switch key, _, _ := strings.Cut(value, "="); {
			case flag.Name == "var":
				words = append(words, name, shell.Quote(key+"=VALUE"))
			case flag.NoOptDefVal == "":
				words = append(words, name, shell.Quote(value))
			case flag.NoOptDefVal == value:
				words = append(words, name)
			default:
				words = append(words, shell.Quote(name+"="+value))
			}
		}
	})
	f.command = strings.Join(slices.DeleteFunc(words, func(word string) bool { return word == "" }), " ")
}

// loadAccepted reads the accepted changes that count.
func (o *diffOptions) loadAccepted(ctx context.Context) (err error) {
	switch f := &o.accept; {
	case o.sides.given("accept") && strings.TrimSpace(f.reason) == "":
		return usageError("--accept needs a reason, such as --accept 'Retire the cart service'")
	case o.sides.given("accepted") && f.dir == "":
		return usageError("--accepted is empty: specify a directory, or omit the flag")
	case f.reason != "" && f.dir == "":
		return usageError("--accept needs a directory for accepted changes. Add \"accepted: %s\" to %s, or specify --accepted DIR",
			suggestedAcceptedDir, settingsName)
	case f.dir == "":
		return nil
	}
	base, head := o.sides.Revisions()
	if o.accepted, err = accept.Load(ctx, o.accept.dir, base, head); err != nil {
		return usageError("%w", err)
	}
	for _, f := range o.accepted {
		if o.sides.Places != nil {
			f.Name = cmp.Or(o.sides.Places.At(result.Source{File: f.Name}).File, f.Name)
		}
	}
	return nil
}

// rootPaths converts the report's file names. With a Git revision or annotations, they already start at the repository's root.
func (o *diffOptions) rootPaths(ctx context.Context) accept.Paths {
	if base, head := o.sides.Revisions(); base != "" || head != "" || o.sides.Places != nil || o.accept.dir == "" {
		return filepath.ToSlash
	}
	places := input.NewPlaces(ctx)
	return func(file string) string {
		return cmp.Or(places.At(result.Source{File: file}).File, filepath.ToSlash(file))
	}
}

// suggestion returns the command that accepts the results.
func (f *acceptFlags) suggestion() string {
	if f.dir != "" {
		return f.command + " --accept 'REASON'"
	}
	return fmt.Sprintf("# First add \"accepted: %[1]s\" to %[2]s on the target branch.\n%[3]s --accepted %[1]s --accept 'REASON'",
		suggestedAcceptedDir, settingsName, f.command)
}

// writeAccepted implements --accept.
func (o *diffOptions) writeAccepted(g *global, file *accept.File, d *result.Diff) (err error) {
	if file.Empty() {
		g.notef("note: there is nothing to accept, so no file was written")
	} else {
		if file.Name, err = file.Write(o.accept.dir); err != nil {
			return unreadError(err)
		}
		if _, err := fmt.Fprintln(g.streams.Out, report.Clean(file.Name)); err != nil {
			return unreadError(err)
		}
		g.notef("note: review this file, and commit it together with the change")
	}
	for _, outcome := range d.Gates {
		if outcome.Result != result.GatePassed {
			g.notef("warning: this result cannot be accepted: %s", gate.Describe(outcome))
		}
	}
	return nil
}
