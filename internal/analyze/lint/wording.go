package lint

import (
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

var sentence = textui.Sentence

// suggestHint ends the cause of a finding about configuration size.
const suggestHint = " To find ways to reduce the size, run: kubectl mesh-audit suggest"

// didYouMean returns a suggestion to append to a finding's cause.
func didYouMean(name string) string { return " Did you mean " + name + "?" }

// definedPorts lists the ports that one Service or ServiceEntry defines for a host.
func definedPorts(view *mesh.View, host string, object result.Ref) string {
	var ports []string
	for _, svc := range view.ServicesByHost(host) {
		for _, port := range svc.Ports {
			text := strconv.Itoa(port.Number)
			if port.Protocol == mesh.UDP {
				text += " (UDP)"
			}
			if svc.Ref == object && !slices.Contains(ports, text) {
				ports = append(ports, text)
			}
		}
	}
	if len(ports) == 0 {
		return refText(object) + " has no ports."
	}
	return refText(object) + " has only these ports: " + strings.Join(ports, ", ") + "."
}
