package unseen

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

const (
	namespacePrefix    = "namespace "
	otherNamespaceText = "any other namespace"
)

// Namespace describes a namespace, such as "namespace billing" or "any other namespace".
func Namespace(name string) string {
	switch name {
	case OtherNamespace:
		return otherNamespaceText
	case PeerNamespace:
		return "another namespace"
	}
	return namespacePrefix + name
}

// Sidecars describes assumed sidecars by their results of For. It names at most limit namespaces.
func Sidecars(places []string, limit int) string {
	var names []string
	for _, place := range places {
		if place != otherNamespaceText {
			names = append(names, strings.TrimPrefix(place, namespacePrefix))
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	var parts []string
	if len(names) == 1 {
		parts = append(parts, namespacePrefix+names[0])
	} else if len(names) > 1 {
		parts = append(parts, "namespaces "+textui.Examples(names, limit))
	}
	if slices.Contains(places, otherNamespaceText) {
		parts = append(parts, otherNamespaceText)
	}
	return "a sidecar in " + strings.Join(parts, " or ") + " (assumed)"
}

var (
	anyServiceHost = regexp.MustCompile(AnyService + `\.([-a-z0-9]+)(\.[-a-z0-9]+)*(:` + anyPortText + `)?`)
	anyPort        = strings.NewReplacer(":"+anyPortText, "", "|"+anyPortText+"|", "|PORT|",
		"_"+anyPortText, "_PORT", " "+anyPortText, " PORT")
)

// Reword replaces AnyService and AnyPort in a description of an xDS resource or a request.
func Reword(text string) string {
	if strings.Contains(text, AnyService) {
		text = anyServiceHost.ReplaceAllStringFunc(text, func(host string) string {
			return "any Service in " + Namespace(strings.Split(host, ".")[1])
		})
	}
	return anyPort.Replace(text)
}
