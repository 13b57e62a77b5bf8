package delivery

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
)

var (
	// domainPlaceholder matches the result of source.Placeholder for a domain.
	domainPlaceholder = regexp.MustCompile(`\bvar-[a-z0-9-]+\.invalid\b`)
	// credentialVariable omits the word "secret", which is common in names such as SECRET_DOMAIN.
	credentialVariable = regexp.MustCompile(`(?i)passw|token|key|credential|cert|salt`)
)

func isDomainPlaceholder(placeholder string) bool { return strings.HasSuffix(placeholder, ".invalid") }

// findUnknownVariables records the names of the environment's variables that the manifests have no value for, by placeholder.
func (s *hostSearch) findUnknownVariables() {
	s.unknown = map[string]string{}
	for _, o := range s.ownObjects() {
		for _, placeholder := range domainPlaceholder.FindAllString(string(o.document.Text), -1) {
			s.unknown[placeholder] = cmp.Or(s.unknown[placeholder], naming.VariableOf(placeholder))
		}
		for _, name := range o.unknownVariables() {
			s.unknown[source.Placeholder(name)] = name
		}
	}
}

// ownObjects returns the objects of the environment's deployers that might use variables.
func (s *hostSearch) ownObjects() (objects []*object) {
	deployers := s.active
	if own := (Environments{s.inventory}).own(); own != nil {
		deployers = slices.Concat(deployers, filter(own.deployers, isSelected))
	}
	for _, d := range filter(deployers, (*deployer).mayHaveVariables) {
		objects = append(objects, s.objectsOf(d)...)
	}
	return objects
}

// unknownVariables returns the variables that might be part of a host, and that got a placeholder or still stand for a domain.
func (o *object) unknownVariables() (names []string) {
	written := o.document.Unsubstituted
	if written == nil {
		written = o.document.Text
	}
	for _, reference := range variableReference.FindAllSubmatch(written, -1) {
		name := string(reference[1])
		placeholder := source.Placeholder(name)
		_, err := strconv.Atoi(placeholder)
		mightBeInHost := isDomainPlaceholder(placeholder) || err != nil && !credentialVariable.MatchString(name)
		isUnknown := bytes.Contains(o.document.Text, []byte(placeholder)) || bytes.Contains(o.document.Text, []byte(".${"+name+"}"))
		if mightBeInHost && isUnknown {
			names = append(names, name)
		}
	}
	return names
}

// findSuspects lists the variables whose values remain unknown, and the observed hosts that might contain them.
func (s *hostSearch) findSuspects() {
	var domains, others []string
	for _, placeholder := range slices.Sorted(maps.Keys(s.unknown)) {
		_, isSpecified := s.Specified[placeholder]
		isShownByRoute := s.guessed[placeholder] != nil && !s.hosts.fromAddresses.Has(s.variableOf(placeholder))
		switch {
		case isSpecified, s.known[placeholder] != nil, isShownByRoute:
		case isDomainPlaceholder(placeholder):
			domains = append(domains, s.unknown[placeholder])
		default:
			others = append(others, s.unknown[placeholder])
		}
	}
	h := s.hosts
	h.unknown = slices.Concat(domains, others)
	if len(h.unknown) == 0 {
		return
	}
	h.suspects = filter(s.observed, func(host string) bool { return h.isUndefined(host) && s.secrets.VariableIn(host) == "" })
}

// isUndefined reports an external host that neither the mesh nor the repository defines.
func (h *SecretHosts) isUndefined(host string) bool {
	isExternal := strings.Contains(host, ".") && naming.ShortName(host) == host
	return isExternal && !h.inMesh.Has(host) && !h.matchesWildcard(host) && !h.public.Has(host)
}

// WarningAfter lists the hosts in an update and in the redacted traffic data that might contain the value of a variable.
// It returns "" if there are none. Both h and u can be nil.
func (h *SecretHosts) WarningAfter(u *Update) string {
	if h == nil {
		return ""
	}
	written := filter(h.suspects, func(host string) bool { return h.saved.Has(host) || u.adds(host) })
	if len(written) == 0 {
		return ""
	}
	var variables []string
	for _, name := range h.unknown {
		variables = append(variables, "${"+name+"}")
	}
	const shown = 3
	return fmt.Sprintf("the written files name hosts that the mesh does not define: %s. They might contain the unknown value of %s. "+
		"If that value is secret, discard the changes, and run the command again with --var %s=VALUE.",
		strings.Join(written, ", "), textui.Examples(variables, shown), h.unknown[0])
}

// adds reports whether a file gains an egress host. The update can be nil.
func (u *Update) adds(host string) bool {
	entry := []byte("/" + host)
	gainsEntry := func(d *draft) bool { return bytes.Count(d.content, entry) > bytes.Count(d.raw, entry) }
	return u != nil && slices.ContainsFunc(u.drafts, gainsEntry)
}
