package report

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

func figures(c *result.Istiod, all bool) part {
	s := &c.Settings
	cpu := "unknown"
	if s.CPU.Value > 0 {
		cpu = fmt.Sprintf("%g", float64(s.CPU.Value)/1000)
	}
	goal := "none"
	if s.MemoryGoal.Value > 0 {
		goal = memoryText(s.MemoryGoal.Value)
	}
	p := part{title: "Inputs", rows: [][]string{{"INPUT", "VALUE", "SOURCE"}}}
	for _, f := range []struct {
		name, value string
		figure      result.Figure
	}{
		{"pods", fmt.Sprint(s.Replicas.Value), s.Replicas},
		{"memory per pod", memoryText(s.Memory.Value), s.Memory},
		{"GOMEMLIMIT", goal, s.MemoryGoal},
		{"GOGC", fmt.Sprint(s.GC.Value), s.GC},
		{"CPUs", cpu, s.CPU},
		{"GOMAXPROCS", fmt.Sprint(s.Processors.Value), s.Processors},
		{"concurrent pushes", fmt.Sprint(s.PushThrottle.Value), s.PushThrottle},
		{"new connections/s", fmt.Sprint(s.RequestsLimit.Value), s.RequestsLimit},
		{"max connection age", ageText(s.ConnectionAge.Value), s.ConnectionAge},
	} {
		p.rows = append(p.rows, []string{f.name, f.value, originText(f.figure)})
	}
	p.notes = []string{
		reachText(&c.Reach),
		fmt.Sprintf("A full push uses %s of CPU time per istiod pod (±40%%), and takes at least %s to complete. "+
			"Total CPU usage depends on how often the mesh changes.",
			rangeText(c.Push.CPU), rangeText(c.Push.Seconds)),
	}
	if own := c.Calibration; own != nil {
		p.notes = append(p.notes, fmt.Sprintf("The memory estimates are calibrated with your istiod metrics. Each value is %.2f times the "+
			"uncalibrated estimate, %s. For comparison, an estimate based only on connection and endpoint counts is %s per istiod pod.",
			own.Sent.Slope, offsetText(own.Sent.Base), memoryText(c.PublishedMemory)))
	} else if all {
		p.notes = append(p.notes, fmt.Sprintf("For comparison, the simpler formula 240 MB + 400 B × connections × endpoints estimates %s "+
			"per pod. That formula overestimates memory for meshes with Sidecars or many endpoints per service.",
			memoryText(c.PublishedMemory)))
	}
	return p
}

// offsetText formats the constant term of a formula, such as "minus 86.5 MB".
func offsetText(bytes float64) string {
	if bytes < 0 {
		return "minus " + bytesText(int64(-bytes))
	}
	return "plus " + bytesText(int64(bytes))
}

// originText states where an input value came from.
func originText(f result.Figure) string {
	if f.From == result.Published {
		return "default: " + f.Text
	}
	return string(f.From) + ": " + f.Text
}

func reachText(r *result.Reach) string {
	if r.Connections100 == 0 {
		return "An istiod pod does not have enough memory for a single connection."
	}
	text := fmt.Sprintf("By extrapolation, an istiod pod reaches 85%% of its memory at %s connections and 100%% at %s.",
		textui.Number(r.Connections85), textui.Number(r.Connections100))
	if r.Endpoints85 > 0 {
		text += fmt.Sprintf(" If the number of connections stays the same, an istiod pod reaches 85%% of its memory when the mesh has %s "+
			"endpoints, and 100%% at %s.",
			textui.Number(r.Endpoints85), textui.Number(r.Endpoints100))
	}
	return text
}

func ageText(seconds int64) string {
	if seconds == 0 {
		return "unlimited"
	}
	return timeText(int(seconds))
}

// memoryText shows memory in the units of Kubernetes.
func memoryText(n int64) string {
	if n >= 10<<30 {
		return textui.Memory(n)
	}
	return fmt.Sprintf("%.0f MiB", float64(n)/(1<<20))
}

func secondsText(s float64) string {
	if s < 1 {
		return fmt.Sprintf("%.0f ms", 1000*s)
	}
	return fmt.Sprintf("%.1f s", s)
}

func rangeText(r [2]float64) string {
	from, to := secondsText(r[0]), secondsText(r[1])
	if from == to {
		return from
	}
	return from + " to " + to
}
