package delivery

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/fields"
)

// This file infers secret values from the addresses that applications are configured with. No route or cluster shows such a value,
// so the only evidence is the undefined hosts that the same application calls.

// address is a host with unknown values in the configuration of some workloads.
type address struct {
	*naming.Template
	namespace string // empty if it is unknown
	isUsedBy  func(workload string) bool
}

// call is an observed request to a host that nothing defines.
type call struct{ namespace, workload, host string }

var (
	// containerField matches the paths of fields.Scalars that configure a container.
	containerField = regexp.MustCompile(`[cC]ontainers\.(env\.value|args|command)$`)
	// notCalledField matches the paths of names that a workload serves or that only Kubernetes uses, such as those in Helm values.
	notCalledField = regexp.MustCompile(`(?i)\.(metadata|annotations|images?|chart|ingress\w*|\w*routes?|gateways?|dnsNames|commonName)(\.|$)`)
	// addressToken captures a name, and what shows that it is the host of a URL.
	addressToken = regexp.MustCompile(`(://|@)?([a-z0-9][a-z0-9.-]*)`)
	// serverPlaceholder matches the placeholders of variables that usually have a host, although source.Placeholder gives them no domain.
	serverPlaceholder = regexp.MustCompile(`-(hosts|urls|(server|endpoint|broker|uri|dsn)s?)$`)
)

// guessFromAddresses applies to the variables that no route has given a value.
func (s *hostSearch) guessFromAddresses() {
	calls := s.undefinedCalls()
	if len(calls) == 0 || len(s.unknown) == 0 {
		return
	}
	addresses := s.findAddresses()
	templates := slices.Clone(s.templates)
	for _, a := range addresses {
		templates = append(templates, a.Template)
	}
	partsOfHosts := sets.New[string]()
	for _, t := range filter(templates, func(t *naming.Template) bool { return !t.IsBare }) {
		partsOfHosts.Insert(t.Placeholders...)
	}
	fromRoutes := sets.KeySet(s.guessed)
	for _, a := range addresses {
		if partsOfHosts.Has(a.Host) { // a domain by itself, as for a cookie
			continue
		}
		for _, c := range filter(calls, a.isSourceOf) {
			s.guessFromCall(a.Template, c.host, fromRoutes)
		}
	}
}

func (a address) isSourceOf(c call) bool {
	isInNamespace := a.namespace == c.namespace || a.namespace == "" || c.namespace == ""
	return isInNamespace && (c.workload == "" || a.isUsedBy(c.workload))
}

func (s *hostSearch) guessFromCall(t *naming.Template, host string, fromRoutes sets.Set[string]) {
	values := t.Match(host)
	if s.contradictsKnown(t, values) {
		return
	}
	for i, value := range values {
		placeholder := t.Placeholders[i]
		_, isSpecified := s.Specified[placeholder]
		if isSpecified || s.known[placeholder] != nil || fromRoutes.Has(placeholder) {
			continue
		}
		s.guessed.add(placeholder, value)
		s.hosts.fromAddresses.Insert(s.variableOf(placeholder))
		if !slices.Contains(s.templates, t) {
			s.templates = append(s.templates, t)
		}
	}
}

func (s *hostSearch) undefinedCalls() (calls []call) {
	undefined := sets.New(filter(s.observed, s.hosts.isUndefined)...)
	for _, r := range s.Traffic.Records() {
		if !undefined.Has(r.Host) {
			continue
		}
		for _, workload := range r.Workloads {
			calls = append(calls, call{r.Namespace, workload, r.Host})
		}
	}
	for _, ended := range s.Traffic.EndedCalls() {
		if undefined.Has(ended.Host) {
			namespace, workload, _ := strings.Cut(ended.Client, "/")
			calls = append(calls, call{namespace, workload, ended.Host})
		}
	}
	return calls
}

func (s *hostSearch) findAddresses() (addresses []address) {
	objects := filter(s.ownObjects(), func(o *object) bool { return !o.id.ConfiguresTraffic() })
	for _, o := range objects {
		text := s.withPlaceholders(string(o.document.Text))
		if !snapshot.HasVariable(text) {
			continue
		}
		value := o.value()
		scalars := fields.Scalars(value)
		isWorkload := o.hasContainers(scalars)
		var templates []*naming.Template
		for _, at := range sets.List(sets.KeySet(scalars)) {
			if isWorkload && containerField.MatchString(at) || !isWorkload && (o.isData(at) || !notCalledField.MatchString(at)) {
				templates = append(templates, s.templatesIn(strings.Join(scalars[at], " "))...)
			}
		}
		if len(templates) == 0 {
			continue
		}
		target, _ := fieldsAt(value, "spec")["targetNamespace"].(string)
		namespace := cmp.Or(target, o.id.Namespace)
		if !isLiteral(namespace) || snapshot.HasVariable(namespace) {
			namespace = ""
		}
		isUsedBy := o.usersAmong(objects, isWorkload)
		for _, t := range templates {
			addresses = append(addresses, address{t, namespace, isUsedBy})
		}
	}
	return addresses
}

func (o *object) hasContainers(scalars map[string][]string) bool {
	return scalars[".spec.template.spec.containers.name"] != nil || scalars[".spec.jobTemplate.spec.template.spec.containers.name"] != nil ||
		o.id.Kind == "Pod"
}

// isData reports a path whose keys are the names of files or variables.
func (o *object) isData(at string) bool {
	return o.id.Group == "" && (strings.HasPrefix(at, ".data.") || strings.HasPrefix(at, ".stringData."))
}

// usersAmong returns a test for the workloads that an object configures. Other than a workload itself, these are the workloads
// that refer to the object, and those that are named after it, as after a Helm release.
func (o *object) usersAmong(objects []*object, isWorkload bool) func(workload string) bool {
	name := o.id.Name
	if isWorkload {
		return func(workload string) bool { return workload == name }
	}
	referrers := sets.New[string]()
	for _, other := range objects {
		if other != o && other.id.Namespace == o.id.Namespace && strings.Contains(string(other.document.Text), name) {
			referrers.Insert(other.id.Name)
		}
	}
	isUnreferenced := o.id.Group == "" && len(referrers) == 0
	return func(workload string) bool {
		isNamedAfter := func(referrer string) bool { return strings.HasPrefix(workload, referrer+"-") }
		return isUnreferenced || referrers.Has(workload) || strings.Contains(workload, name) ||
			slices.ContainsFunc(referrers.UnsortedList(), isNamedAfter)
	}
}

// withPlaceholders replaces the unknown variables that no deployer has substituted.
func (s *hostSearch) withPlaceholders(text string) string {
	return variableReference.ReplaceAllStringFunc(text, func(reference string) string {
		placeholder := source.Placeholder(variableReference.FindStringSubmatch(reference)[1])
		if s.unknown[placeholder] == "" {
			return reference
		}
		return placeholder
	})
}

// templatesIn returns the hosts with unknown values in a text.
func (s *hostSearch) templatesIn(text string) (templates []*naming.Template) {
	isKnown := func(placeholder string) bool { return s.unknown[placeholder] == "" }
	for _, match := range addressToken.FindAllStringSubmatch(strings.ToLower(s.withPlaceholders(text)), -1) {
		host := strings.TrimRight(match[2], ".")
		isHost := strings.Contains(host, ".") || match[1] != "" || serverPlaceholder.MatchString(host)
		if t := naming.ParseTemplate(host); isHost && t != nil && !slices.ContainsFunc(t.Placeholders, isKnown) {
			templates = append(templates, t)
		}
	}
	return templates
}

// completesAddress reports whether a value of --var has turned a name in a manifest into an observed host.
func (s *hostSearch) completesAddress(value string) bool {
	hosts := filter(s.observed, func(host string) bool { return strings.Contains(host, value) })
	if len(hosts) == 0 {
		return false
	}
	return slices.ContainsFunc(s.ownObjects(), func(o *object) bool {
		isCompleted := func(host string) bool {
			return strings.Contains(string(o.document.Text), host) && !s.hasLiteral(o, host)
		}
		return o.mayHaveVariables() && slices.ContainsFunc(hosts, isCompleted)
	})
}
