package load

import (
	"encoding/json"
	"regexp"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// unknownField is a field that a newer version of Kubernetes or Istio might have.
type unknownField struct {
	render.Unanalyzed
	isIstio bool
}

var podSpecField = regexp.MustCompile(`^spec\.(?:jobTemplate\.spec\.)?template\.spec\.(\w+)$`)

// noteUnknownField considers the specs of Istio resources, pods and Services. A name from another part of the Kubernetes API
// is misplaced, not new. It returns the digest of the unanalyzed part, or "" if there is none.
func (out *parsed) noteUnknownField(it *item, ref result.Ref, path string, isIstio bool) (digest string) {
	name, inSpec := strings.CutPrefix(path, "spec.")
	if match := podSpecField.FindStringSubmatch(path); match != nil {
		name = match[1]
	} else if !isIstio {
		inSpec = inSpec && ref.Kind == "Service" && !strings.Contains(name, ".")
	}
	if !inSpec || !isIstio && render.IsAPIField(name) {
		return ""
	}
	var value any
	text, _ := new(*it).json(nil) // the resource was just decoded
	_ = json.Unmarshal(text, &value)
	for key := range strings.FieldsFuncSeq(path, func(c rune) bool { return strings.ContainsRune(".[]", c) }) {
		fields, _ := value.(map[string]any)
		items, _ := value.([]any)
		value = fields[key]
		if i, err := strconv.ParseUint(key, 10, 31); err == nil && int(i) < len(items) {
			value = items[i]
		}
	}
	part := render.Unanalyzed{
		Object: ref, Subject: "the field " + path, Digest: source.Digest(ref.Kind, ref.Namespace, ref.Name, path, value), OnlyNew: true,
		Reason: effect.Problem("this version of mesh-audit does not know the field.").Next("Correct its name, or check its effect."),
	}
	if !isIstio {
		part.Namespace = ref.Namespace
	}
	out.unknownFields = append(out.unknownFields, unknownField{part, isIstio})
	return part.Digest
}
