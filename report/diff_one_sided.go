package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// oneSidedTexts describes added or removed proxies, grouped by cause.
func (v *diffView) oneSidedTexts(list []result.OneSided, most int) []string {
	type key struct {
		inputs string
		alone  int // where others of the workload are left
		plain  bool
		idle   bool
	}
	list = mergeReplicas(list)
	index := map[key]int{}
	var alike [][]*result.OneSided
	for i := range list {
		k := key{inputs: strings.Join(list[i].Inputs, ","), plain: list[i].WithoutProxy > 0, idle: list[i].Idle}
		if list[i].Left > 0 {
			k.alone = i + 1
		}
		at, known := index[k]
		if !known {
			at = len(alike)
			index[k] = at
			alike = append(alike, nil)
		}
		alike[at] = append(alike[at], &list[i])
	}
	var out []string
	for _, group := range alike {
		text := oneSidedWho(group[0])
		if len(group) > 1 {
			text = oneSidedMany(group, most)
		}
		if inputs := v.inputsOf(group[0]); len(inputs) > 0 {
			text += ". Cause: " + v.because(inputs, " or ")
		}
		out = append(out, text)
	}
	return out
}

func oneSidedMany(group []*result.OneSided, most int) string {
	proxies, names := 0, []string{}
	least, top := group[0].Bytes.Total, group[0].Bytes.Total
	for _, one := range group {
		proxies += len(one.Proxies)
		if name := one.Namespace + "/" + oneSidedName(one); !slices.Contains(names, name) {
			names = append(names, name)
		}
		least, top = min(least, one.Bytes.Total), max(top, one.Bytes.Total)
	}
	text := count(proxies, "proxy", "proxies")
	if group[0].Idle {
		text = countWithIdle(0, len(group), "proxy", "proxies")
	}
	text += ": " + strings.Join(names[:min(most, len(names))], ", ")
	if rest := len(names) - most; rest > 0 {
		text += " and " + count(rest, "more workload", "more workloads")
	}
	return text + " (" + span(least, top, bytesText) + " each)" + runningOn(group[0])
}

func oneSidedName(one *result.OneSided) string {
	if _, workload, ok := strings.Cut(one.Workload, "/"); ok {
		return result.InCluster(workload, one.Cluster)
	}
	return result.InCluster(strings.Join(one.Proxies[:min(1, len(one.Proxies))], ""), one.Cluster)
}

func (v *diffView) inputsOf(one *result.OneSided) []*result.Input {
	var inputs []*result.Input
	for _, id := range one.Inputs {
		inputs = append(inputs, v.inputs[id])
	}
	return inputs
}

func oneSidedWho(one *result.OneSided) string {
	if one.Idle {
		return fmt.Sprintf("%s/%s (no running pods, %s per proxy)", one.Namespace, oneSidedName(one), bytesText(one.Bytes.Total)) + runningOn(one)
	}
	text := fmt.Sprintf("%s of %s/%s (%s",
		count(len(one.Proxies), "proxy", "proxies"), one.Namespace, oneSidedName(one), bytesText(one.Bytes.Total))
	if len(one.Proxies) > 1 {
		text += " each"
	}
	text += ")"
	if one.Left > 0 {
		text += fmt.Sprintf("; the workload's other proxies (%d) exist both before and after the change", one.Left)
	}
	return text + runningOn(one)
}

// runningOn tells a workload that has only lost its proxies from one that is gone.
func runningOn(one *result.OneSided) string {
	if one.WithoutProxy == 0 {
		return ""
	}
	if one.Idle {
		return ", whose pods will start without a proxy"
	}
	return ", whose pods keep running without a proxy"
}
