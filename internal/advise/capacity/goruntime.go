package capacity

import (
	"cmp"
	"math"
	"strconv"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// memoryGoal is GOMEMLIMIT: up to 1.28 the chart sets it to the limit, from 1.29 on
// istiod itself to 90 % of its cgroup's, or to the part of AUTOMEMLIMIT, unless the
// variable is there (CP-4; github.com/KimMachineGun/automemlimit).
func (p *pod) memoryGoal() result.Figure {
	limit := p.limits.Memory().Value()
	if text, set := p.env["GOMEMLIMIT"]; set {
		value, _ := goBytes(text) // others are told as broken
		return result.Figure{Value: value, From: result.Given, Text: "GOMEMLIMIT=" + text}
	}
	part, set := p.env["AUTOMEMLIMIT"]
	switch {
	case p.from["GOMEMLIMIT"] && limit > 0:
		return result.Figure{Value: limit, From: result.Published, Text: "the Helm chart sets GOMEMLIMIT from limits.memory"}
	case p.from["GOMEMLIMIT"] && p.node != nil:
		return result.Figure{Value: p.node.Memory, From: result.Published, Text: "the Helm chart sets GOMEMLIMIT from the node's memory"}
	case limit == 0:
		return result.Figure{From: result.Published, Text: "GOMEMLIMIT is not set, because istiod has no memory limit"}
	case !mesh.BehavioursOf(p.version).OwnMemoryGoal:
		return result.Figure{From: result.Given, Text: "not set in the istiod Deployment"}
	case set:
		ratio, err := strconv.ParseFloat(part, 64)
		if err != nil || !(ratio > 0 && ratio <= 1) {
			ratio = 0
		}
		return result.Figure{Value: int64(ratio * float64(limit)), From: result.Given, Text: "AUTOMEMLIMIT=" + part}
	}
	return result.Figure{Value: limit / 10 * 9, From: result.Published, Text: "istiod sets GOMEMLIMIT to 90% of limits.memory"}
}

// malformedGoal is the value of GOMEMLIMIT with which Go ends at once (Go
// runtime/mgcpacer.go readGOMEMLIMIT); empty: it is none.
func (p *pod) malformedGoal() string {
	text := p.env["GOMEMLIMIT"]
	if _, ok := goBytes(text); ok || text == "" || text == "off" {
		return ""
	}
	return text
}

// gcPercent is GOGC. Text that is no number is as none (Go runtime/mgcpacer.go readGOGC).
// Without a collector's percentage Go collects at GOMEMLIMIT alone, which is not modelled.
func (p *pod) gcPercent() result.Figure {
	text, set := p.env["GOGC"]
	n, err := strconv.ParseInt(text, 10, 32)
	switch {
	case p.from["GOGC"] && !set:
		return result.Figure{Value: 100, From: result.Presumed, Text: "GOGC=100, because the Deployment sets GOGC with " +
			"valueFrom and the value is unknown"}
	case text == "off" || err == nil && n <= 0:
		return result.Figure{Value: 100, From: result.Presumed, Text: "GOGC=100, because GOGC=" + text + " is not modeled"}
	case err != nil:
		return result.Figure{Value: 100, From: result.Published, Text: "Go's default"}
	}
	return result.Figure{Value: n, From: result.Given, Text: "GOGC"}
}

// goBytes reads a size as Go's runtime does: "512MiB", "1000000".
func goBytes(s string) (int64, bool) {
	end := len(s)
	for end > 0 && (s[end-1] < '0' || s[end-1] > '9') {
		end--
	}
	shift, ok := map[string]int{"": 0, "B": 0, "KiB": 10, "MiB": 20, "GiB": 30, "TiB": 40}[s[end:]]
	n, err := strconv.ParseInt(s[:end], 10, 64)
	if !ok || err != nil || n < 0 || n > math.MaxInt64>>shift {
		return 0, false
	}
	return n << shift, true
}

// processors is GOMAXPROCS: up to 1.31 the chart sets it to the limit, or to what is left
// of the node for pods, rounded up. Without that Go takes all that the machine has, or
// of a limit that it knows two at the least (CP-4; Go runtime/cgroup_linux.go).
func (p *pod) processors() result.Figure {
	if n, err := strconv.ParseInt(p.env["GOMAXPROCS"], 10, 32); err == nil && n > 0 {
		return result.Figure{Value: n, From: result.Given, Text: "GOMAXPROCS"}
	}
	cpu, limited := p.cpu(), !p.limits.Cpu().IsZero()
	whole, known := (cpu.Value+999)/1000, mesh.BehavioursOf(p.version).LimitKnown
	machine := int64(0) // not known
	if p.node != nil {
		machine = p.node.Processors
	}
	switch {
	case cpu.Value == 0:
		return result.Figure{Value: unknownProcessors, From: result.Presumed, Text: "istiod has no CPU limit, and the node size is unknown"}
	case p.from["GOMAXPROCS"] && limited:
		return result.Figure{Value: whole, From: result.Published, Text: "the Helm chart sets GOMAXPROCS to limits.cpu, rounded up"}
	case p.from["GOMAXPROCS"]:
		return result.Figure{Value: whole, From: result.Published, Text: "the Helm chart sets GOMAXPROCS to the node's CPU count"}
	case limited && known && machine != 1:
		return result.Figure{Value: min(max(whole, 2), cmp.Or(machine, math.MaxInt64)), From: result.Published,
			Text: "Go sets GOMAXPROCS to limits.cpu, rounded up, with a minimum of 2"}
	case limited && machine == 0:
		return result.Figure{Value: max(whole, unknownProcessors), From: result.Presumed, Text: "Go sets GOMAXPROCS to the node's CPU " +
			"count, which is unknown"}
	case limited:
		return result.Figure{Value: machine, From: result.Given, Text: "Go sets GOMAXPROCS to the CPU count of node " + p.node.Name}
	}
	return result.Figure{Value: cmp.Or(machine, whole), From: result.Published, Text: "Go sets GOMAXPROCS to the node's CPU count"}
}
