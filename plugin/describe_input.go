package plugin

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// describe names the input and the filters, for a report that is read without its command line.
func (f *inputFlags) describe(g *global, args ...string) string {
	text := "Input: " + strings.TrimSuffix(g.header.MeshText(), ".") + ". "
	if g.sources.Cluster {
		text += "The cluster was read at " + time.Now().UTC().Format("2006-01-02 15:04 MST") + ". "
	}
	return text + f.describeFilters(g, args...)
}

// describeFilters lists the simulated settings, the arguments and flags that select a part of the report, the traffic files,
// the date and the version.
func (f *inputFlags) describeFilters(g *global, args ...string) string {
	var sentences []string
	if text := g.header.SimulatedText(); text != "" {
		sentences = append(sentences, "Simulated: "+text+".")
	}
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
	if files := g.header.TrafficText(); files != "" {
		sentences = append(sentences, "Traffic data: "+files+".")
	}
	if server := f.changedValues("prometheus"); server != "" && len(g.header.Traffic) == 0 {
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

// printSimulatedComment names the simulated settings above a YAML document, if there are any.
func (g *global) printSimulatedComment() error {
	text := g.header.SimulatedText()
	if text == "" {
		return nil
	}
	_, err := fmt.Fprintln(g.streams.Out, "# Simulated:", textui.Clean(text))
	return err
}
