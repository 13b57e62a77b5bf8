package migration

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/analyze/policycopy"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// copyOrigin describes the content that a generated resource takes from the user's policies.
type copyOrigin struct {
	originals   []delivery.Original
	instruction string // see delivery.Change
}

func (s *Step) recordCopy(key snapshot.Key, origin copyOrigin) {
	if s.copies == nil {
		s.copies = map[Resource]copyOrigin{}
	}
	s.copies[targetOf(key)] = origin
}

func originOfCopy(name string, c policycopy.Difference) copyOrigin {
	instruction := fmt.Sprintf(`add a copy named %s to namespace %s, with the label %s: "true", with targetRefs: %s instead of the selector, `+
		"and with the Service's ports instead of any pod ports", name, c.Service.Namespace, policycopy.GeneratedLabel,
		toJSON(targetRefs(c.Service.Name)))
	if c.Copy != nil {
		instruction = "repeat the edits of the original in its copy, " + name
	}
	return copyOrigin{[]delivery.Original{{Object: targetOf(c.Original.Key()).id(), Copied: c.Original.Spec}}, instruction}
}

// originOfAddresses returns the NetworkPolicies of a namespace whose address ranges a generated spec repeats.
func (s *survey) originOfAddresses(namespace string, spec any) (origin copyOrigin) {
	text := toJSON(spec)
	for i := range s.snap.NetworkPolicies {
		p := &s.snap.NetworkPolicies[i]
		if p.Namespace != namespace || policycopy.IsGenerated(&p.Meta) {
			continue
		}
		ranges := filter(addressRange.FindAllString(toJSON(p.Spec), -1), func(cidr string) bool { return strings.Contains(text, cidr) })
		if len(ranges) > 0 {
			origin.originals = append(origin.originals, delivery.Original{Object: targetOf(p.Key()).id(), Copied: ranges})
		}
	}
	return origin
}

// addressRange matches a CIDR, except one for all addresses.
var addressRange = regexp.MustCompile(`[0-9a-fA-F]*[.:][0-9a-fA-F.:]+/[1-9][0-9]*`)
