package plugin

import (
	"path"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/mesh-audit/mesh-audit/internal/shared/shell"
)

// describe names the input and the filters, for a report that is read without its command line.
func (f *inputFlags) describe(g *global, args ...string) string {
	sources := slices.Concat(f.Filenames, f.AllKustomizations())
	for i, name := range sources {
		if name == "-" {
			sources[i] = "standard input"
		} else if path.Clean(name) == "." {
			sources[i] = "current directory"
		}
	}
	if f.Rendering.Generator.Command != "" {
		sources = append(sources, "the output of --render")
	}
	switch {
	case f.Demo != "":
		sources = append(sources, "demo mesh")
	case f.on == "live", f.on == "" && len(sources) == 0:
		sources = append(sources, describeCluster(g))
	case f.on != "":
		sources = append(sources, f.on)
	}
	return "Input: " + strings.Join(sources, ", ") + ". " + f.describeFilters(args...)
}

func describeCluster(g *global) string {
	return "live cluster " + g.context + " at " + time.Now().UTC().Format("2006-01-02 15:04 MST")
}

// describeFilters lists the arguments and flags that select a part of the report, the traffic files, the date and the version.
func (f *inputFlags) describeFilters(args ...string) string {
	var sentences []string
	for _, name := range []string{"namespace", "selector", "filter-namespace", "rule", "skip", "baseline", "type", "canary", "top"} {
		if values := f.changedValues(name); values != "" {
			prefix := "--" + name
			if short := f.cmd.Flag(name).Shorthand; short != "" {
				prefix = "-" + short
			}
			args = append(args, prefix, values)
		}
	}
	if len(args) > 0 {
		sentences = append(sentences, "Filter: "+shell.Join(args...)+".")
	}
	if files := f.changedValues("traffic"); files != "" {
		sentences = append(sentences, "Traffic data: "+files+".")
	}
	if server := f.changedValues("prometheus"); server != "" {
		sentences = append(sentences, "Prometheus: "+server+".")
	}
	sentences = append(sentences, "Generated on "+time.Now().UTC().Format(time.DateOnly)+" by mesh-audit "+version()+".")
	return strings.Join(sentences, " ")
}

// changedValues returns the values of a flag, separated by commas, or "" if it was not specified.
func (f *inputFlags) changedValues(name string) string {
	flag := f.cmd.Flag(name)
	if flag == nil || flag.Value.String() == flag.DefValue {
		return ""
	}
	if list, ok := flag.Value.(pflag.SliceValue); ok {
		return strings.Join(list.GetSlice(), ",")
	}
	return flag.Value.String()
}
