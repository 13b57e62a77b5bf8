package plugin

import (
	"fmt"
	"os"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/load/demo"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// withArgumentHint replaces the error for a rejected argument if that argument is the value of a flag. The snapshot can be nil.
func (g *global) withArgumentHint(err error, snap *snapshot.Snapshot, args ...string) error {
	if hint := g.argumentHint(snap, args); err != nil && hint != "" {
		return usageError("%s", hint)
	}
	return err
}

// argumentHint describes the first argument that is an environment, a namespace, a file or a demo. It returns "" if there is none.
func (g *global) argumentHint(snap *snapshot.Snapshot, args []string) string {
	if g.command == nil || g.command.Flag("environment") == nil {
		return ""
	}
	file, _ := settings.Load(g.settingsFile) // a file that cannot be read defines no environment
	for _, arg := range args {
		hint := func(meaning string, flags ...string) string {
			return fmt.Sprintf("%s is %s. Use %s", arg, meaning, shell.Join(flags...))
		}
		info, statErr := os.Stat(arg)
		isDemo := slices.Contains(demo.Names, arg)
		switch {
		case slices.Contains(file.Environments(), arg):
			return hint("an environment", "--environment", arg)
		case snap != nil && snap.Has(snapshot.Key{Kind: "Namespace", Name: arg}):
			return hint("a namespace", g.namespaceFlag(), arg)
		case statErr == nil && !info.IsDir():
			return hint("a file", "-f", arg)
		case statErr == nil && !kustomize.File(source.Open(nil, arg)).IsZero():
			return hint("a kustomization", "-k", arg)
		case statErr == nil:
			return hint("a directory", "-f", arg, "-R")
		case arg == "demo":
			return hint("the built-in mesh", "--demo")
		case isDemo:
			return hint("a demo mesh", "--demo="+arg) + ". For a namespace, use " + g.namespaceFlag() + " " + arg
		}
	}
	return ""
}

// namespaceFlag returns the flag that limits the running command's report to a namespace.
func (g *global) namespaceFlag() string {
	if g.command.Flag("filter-namespace") != nil {
		return "--filter-namespace"
	}
	return "-n"
}

// rejectArguments is like withArgumentHint, before a mesh is read. Any valid name might then be a namespace.
func (g *global) rejectArguments(err error, args []string) error {
	if err == nil {
		return nil
	}
	mayBeNamespace := len(args) == 1 && isNamespace(args[0])
	if mayBeNamespace && g.command.Flag("only-namespace") != nil && !g.command.HasSubCommands() {
		err = fmt.Errorf("%w\nIf %s is a namespace, use %s %[2]s", err, args[0], g.namespaceFlag())
	}
	return g.withArgumentHint(err, nil, args...)
}
