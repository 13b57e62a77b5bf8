package report

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/reason"
)

// because joins changed inputs: by "or" those of which each may be the cause.
func (v *diffView) because(inputs []*result.Input, by string) string {
	most := v.named
	texts := v.inputTexts(inputs)
	if rest := len(texts) - most; rest > 0 {
		texts = append(texts[:most:most], fmt.Sprintf("%d more", rest))
	}
	return strings.Join(texts, by)
}

// inputTexts describes changed inputs, with their edited fields at the first mention. It merges the resources that controllers write.
func (v *diffView) inputTexts(inputs []*result.Input) []string {
	type many struct{ kind, namespace, change string }
	numbers := map[many]int{}
	keyOf := func(in *result.Input) many { return many{in.Ref().Kind, in.Ref().Namespace, in.Change} }
	for _, in := range inputs {
		numbers[keyOf(in)]++
	}
	var out []string
	for _, in := range inputs {
		k := keyOf(in)
		switch n := numbers[k]; {
		case !slices.Contains(controlled, k.kind) || n == 1:
			text := inputText(v.cited(in))
			if !v.told[in.ID] {
				v.told[in.ID] = true
				text += fieldsText(in.Fields)
			}
			if in.Unknown {
				text = strings.Join(append([]string{text}, reason.EditedLimitations(v.Diff, in)...), "; ")
			}
			out = append(out, text)
		case n > 1:
			out = append(out, fmt.Sprintf("%d %ss in %s %s", n, k.kind, k.namespace, k.change))
			numbers[k] = 0
		}
	}
	return out
}

// controlled are the kinds that controllers write.
var controlled = []string{"Pod", "ReplicaSet", "EndpointSlice", "Endpoints"}

// inputText describes one changed input: "Sidecar shop/cart added (cart.yaml:3)".
func inputText(in *result.Input) string {
	text := in.Text
	if in.Kind == result.InputObject {
		text = refName(cmp.Or(in.Parameters, in.Ref())) + " " + changeText(in)
		if source := in.Ref().Source; source.File != "" {
			text += " (" + source.String() + ")"
		}
		if in.Text != "" {
			text += " (" + in.Text + ")"
		}
	}
	return text
}

// fieldsText tells which fields of an object changed, the first few.
func fieldsText(fields []result.FieldChange) string {
	const most = 3
	var texts []string
	for _, f := range fields[:min(most, len(fields))] {
		texts = append(texts, cmp.Or(routeChangeText(f, fields), fieldEditText(f)))
	}
	if rest := len(fields) - most; rest > 0 {
		texts = append(texts, count(rest, "more field", "more fields"))
	}
	if len(texts) == 0 {
		return ""
	}
	return ": " + strings.Join(texts, "; ")
}

// fieldEditText omits a previous count of one replica, which is also the default for a workload that leaves the count to an autoscaler.
func fieldEditText(f result.FieldChange) string {
	if f.Path == "spec.replicas" && f.Before == "1" {
		return f.Path + " is now " + valueText(f.After)
	}
	return f.Path + ": " + valueText(f.Before) + " -> " + valueText(f.After)
}

// valueText is a value of a field, cut if it is long.
func valueText(value string) string {
	const most = 60
	if value == "" {
		return "unset"
	}
	if r := []rune(value); len(r) > most {
		var named struct{ Name string }
		if json.Unmarshal([]byte(value), &named) == nil && named.Name != "" && len(named.Name) < most {
			return named.Name + " {…}"
		}
		return string(r[:most]) + "…"
	}
	return value
}

func (v *diffView) inputsByID(ids []string) []*result.Input {
	return mapped(ids, func(id string) *result.Input { return v.inputs[id] })
}

// causeNames names the first of some inputs, without their locations and fields.
func causeNames(inputs []*result.Input, most int) string {
	return listText(distinct(mapped(inputs, func(in *result.Input) string {
		name := refName(cmp.Or(in.Parameters, in.Ref()))
		switch {
		case in.Kind != result.InputObject:
			return valueText(in.Text)
		case in.Text != "": // it holds control plane settings
			return name + " (" + valueText(in.Text) + ")"
		}
		return name
	})), most)
}
