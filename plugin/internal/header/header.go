// Package header writes the lines that start every report, and that say which mesh and which traffic data the command has read.
package header

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

const maxNames = 3

// Header describes what a command has read.
type Header struct {
	// Sources has an entry for each environment, or one entry without an environment.
	Sources []settings.Sources
	// Cluster describes the cluster from which a mesh was read, such as "context prod". It is empty if none was read.
	Cluster string
	// WithoutCluster is a clause that explains why the cluster of Prometheus is not part of the mesh. It can be empty.
	WithoutCluster string
	// Traffic describes the data of the flags.
	Traffic []Traffic
	// OmitsUnsavedTraffic drops the entry for traffic data if none is saved yet.
	OmitsUnsavedTraffic bool
	// Stored has the simulated settings of a snapshot, in the form of settings.Sources.Simulated.
	Stored []string
	// Restarted counts the running pods that the report shows after their restart.
	Restarted int
}

// Traffic is a traffic file or a Prometheus server.
type Traffic struct {
	Name    string
	Context string // through which the server was reached; can be empty
	Days    int    // 0 if unknown
	AgeDays int    // 0 unless the data is old
}

// Print writes the entries. They give no advice.
func (h *Header) Print(p *textui.Printer) {
	entries := []textui.Note{
		{Label: "Mesh:", Text: h.MeshText()}, {Label: "Simulated:", Text: h.SimulatedText()}, {Label: "Traffic:", Text: h.TrafficText()},
	}
	entries = slices.DeleteFunc(entries, func(entry textui.Note) bool { return entry.Text == "" })
	width := 0
	for _, entry := range entries {
		width = max(width, len(entry.Label))
	}
	for _, entry := range entries {
		p.Item(textui.Bold, fmt.Sprintf("%-*s", width, entry.Label), entry.Text)
	}
}

// Simulated returns the settings that the real mesh does not have, as flags.
func (h *Header) Simulated() []string {
	flags := slices.Clone(h.Stored)
	for i := range h.Sources {
		for _, flag := range h.Sources[i].Simulated {
			if !slices.Contains(flags, flag) {
				flags = append(flags, flag)
			}
		}
	}
	return flags
}

// SimulatedText names the simulated settings, and the restarts that they need. It returns "" if there are none.
func (h *Header) SimulatedText() string {
	text := strings.Join(h.Simulated(), " ")
	if h.Restarted > 0 {
		text += ", after a restart of " + textui.Count(h.Restarted, "pod", "pods")
	}
	return text
}

// MeshText describes the mesh, and names the environments that were not read.
func (h *Header) MeshText() string {
	s := &h.Sources[0]
	text := h.describeInput(s)
	if len(h.Sources) > 1 {
		var names []string
		for i := range h.Sources {
			names = append(names, h.Sources[i].Environment+h.describeOverlay(&h.Sources[i]))
		}
		text = "environments " + strings.Join(names, ", ")
	}
	if s.Base != "" || s.Head != "" {
		text += ", compared with " + h.describeMesh(cmp.Or(s.Base, s.On, describeDemo(s.Demo), settings.Live))
	}
	if h.WithoutCluster != "" {
		text += ", without the cluster, because " + h.WithoutCluster
	}
	if len(s.Unchecked) > 0 {
		text += ". Not checked: " + strings.Join(s.Unchecked, ", ") + "."
	}
	return text
}

func (h *Header) describeInput(s *settings.Sources) string {
	text := describeManifests(s)
	if s.Environment != "" {
		text = strings.TrimSuffix("environment "+s.Environment+" ("+text+")", " ()")
	}
	switch {
	case s.Head != "" && text != "":
		text += " at " + h.describeMesh(s.Head)
	case s.Head != "":
		text = h.describeMesh(s.Head)
	case s.Base != "" && text == "":
		text = "the simulated change"
	}
	text = strings.TrimPrefix(text+h.describeOverlay(s), " on ")
	if len(s.Remotes) > 0 {
		text += ", with " + textui.Count(len(s.Remotes), "remote cluster", "remote clusters") + " (" + textui.Examples(s.Remotes, maxNames) + ")"
	}
	return text
}

// describeOverlay names the mesh under the manifests, if there is one.
func (h *Header) describeOverlay(s *settings.Sources) string {
	switch {
	case s.On != "":
		return " on " + h.describeMesh(s.On)
	case s.Base != "", s.Head != "":
	case s.Demo != "":
		return " on " + describeDemo(s.Demo)
	case s.Cluster:
		return " on " + h.describeMesh(settings.Live)
	}
	return ""
}

func describeDemo(name string) string {
	if name == "" {
		return ""
	}
	return "demo " + name
}

func describeManifests(s *settings.Sources) string {
	var names []string
	for _, name := range s.Manifests {
		names = append(names, describePath(name))
	}
	if s.Generated {
		names = append(names, "the output of --render")
	}
	return textui.Examples(names, maxNames)
}

func (h *Header) describeMesh(name string) string {
	if name == settings.Live {
		return cmp.Or(h.Cluster, name)
	}
	return describePath(name)
}

func describePath(name string) string {
	switch {
	case name == load.Stdin:
		return "standard input"
	case path.Clean(name) == ".":
		return "current directory"
	}
	return name
}

// TrafficText describes the traffic data. It returns "" if neither a flag nor the setting names any.
func (h *Header) TrafficText() string {
	var parts, missing []string
	for _, t := range h.Traffic {
		parts = append(parts, t.String())
	}
	for i := range h.Sources {
		s := &h.Sources[i]
		for _, file := range s.Traffic {
			text := file.Name
			if file.Expired {
				text += " (expired)"
			}
			switch {
			case file.Missing && len(h.Sources) > 1 && !s.HasTraffic():
				missing = append(missing, s.Environment)
			case file.Missing:
				missing = append(missing, file.Name)
			case !slices.Contains(parts, text):
				parts = append(parts, text)
			}
		}
	}
	switch names := textui.Examples(slices.Compact(missing), maxNames); {
	case len(missing) == 0, len(h.Traffic) > 0, h.OmitsUnsavedTraffic && len(parts) == 0:
	case len(h.Sources) > 1:
		parts = append(parts, "none saved yet for "+names)
	default:
		parts = append(parts, "none saved yet in "+names)
	}
	return strings.Join(parts, "; ")
}

// String describes the data, such as "context prod, istio-system/prometheus:9090, 17 days".
func (t Traffic) String() string {
	text := t.Name
	if t.Context != "" {
		text = "context " + t.Context + ", " + text
	}
	if t.Days > 0 {
		text += ", " + textui.Count(t.Days, "day", "days")
	}
	if t.AgeDays > 0 {
		text += ", ended " + textui.Count(t.AgeDays, "day", "days") + " ago"
	}
	return text
}

// Files describes the files that were read so far.
func Files(seen *traffic.Seen, now time.Time) (files []Traffic) {
	if seen == nil {
		return nil
	}
	for _, w := range seen.Windows() {
		file := Traffic{Name: w.File, Days: int(w.Length / timeline.Day)}
		if end := seen.EndOf(w.File); !end.IsZero() && now.Sub(end) > timeline.Week {
			file.AgeDays = int(now.Sub(end) / timeline.Day)
		}
		files = append(files, file)
	}
	return files
}
