package delivery

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/fields"
)

// HostEvidence can show the values of the variables in hosts.
type HostEvidence struct {
	Traffic *traffic.Seen
	// Deployed is the cluster or snapshot without the manifests that are overlaid on it. It can be nil.
	Deployed *snapshot.Snapshot
	// Specified has the values of --var, and Committed those of the var setting, by placeholder.
	Specified, Committed map[string]string
}

// MatchSecretHosts finds the secret values in the traffic data, and adds them to Secrets.
// It renames the observed hosts to their forms in the mesh. The result is nil if there are no variables.
func (r *Repository) MatchSecretHosts(e HostEvidence) *SecretHosts {
	s := &hostSearch{HostEvidence: e, scanner: scanner{inventory: r.inventory}, known: candidates{}, guessed: candidates{}}
	s.findTemplates()
	s.findUnknownVariables()
	hasSavedPlaceholder := slices.ContainsFunc(observedHosts(e.Traffic), snapshot.HasVariable)
	if len(s.templates)+len(e.Specified)+len(s.secrets.values)+len(s.unknown) == 0 && !hasSavedPlaceholder {
		return nil
	}
	s.hosts = &SecretHosts{
		values: map[string]string{}, templates: map[string]string{},
		public: s.publicTexts(), ambiguous: sets.New[string](), inMesh: sets.New[string](), imported: sets.New[string](),
		fromAddresses: sets.New[string](),
	}
	s.indexHosts()
	s.addSpecified()
	s.guessFromTraffic()
	s.guessFromAddresses()
	s.selectValues()
	s.dropCommittedValues()
	s.findSecretDomains()
	s.hosts.secrets = s.secrets
	s.findSuspects()
	e.Traffic.ReplaceHosts(s.hosts.asInMesh)
	s.addSavedPlaceholders()
	r.Warnings = append(r.Warnings, s.warnings...)
	return s.hosts
}

// candidates has the possible values of each placeholder.
type candidates map[string][]string

func (c candidates) add(placeholder, value string) {
	if !slices.Contains(c[placeholder], value) {
		c[placeholder] = append(c[placeholder], value)
	}
}

// hostSearch is the state of MatchSecretHosts.
type hostSearch struct {
	scanner
	HostEvidence
	templates      []*naming.Template
	called         []*naming.Template // the templates that can name the destination of a request
	unknown        map[string]string  // see findUnknownVariables
	observed       []string           // the hosts without a placeholder, other than Services
	known, guessed candidates
	hosts          *SecretHosts
}

// hostField matches the paths of fields.Scalars that have hostnames.
var hostField = regexp.MustCompile(`\.(hosts?|hostnames?|externalName)$`)

// findTemplates collects the rendered hosts with placeholders, and the values that the same fields have in the cluster.
func (s *hostSearch) findTemplates() {
	for _, o := range s.substitutableObjects() {
		if !snapshot.HasVariable(string(o.document.Text)) {
			continue
		}
		deployed := o.scalarsIn(cmp.Or(s.Deployed, s.options.Mesh))
		for at, rendered := range fields.Scalars(fieldsAt(o.value(), "spec")) {
			if !hostField.MatchString(at) {
				continue
			}
			templates := s.matchTemplates(rendered, deployed[at])
			s.templates = append(s.templates, templates...)
			if !o.servesHosts() || backendField.MatchString(at) {
				s.called = append(s.called, templates...)
			}
		}
	}
}

// backendField matches the paths at which a route names its backend.
var backendField = regexp.MustCompile(`\.(destination\.host|mirror\.host|urlRewrite\.hostname)$`)

// servesHosts reports an object whose hosts are those of incoming requests. Names such as api and www are also common among
// the hosts of other companies, so an observed host that resembles one shows nothing.
func (o *object) servesHosts() bool {
	switch o.id.Kind {
	case "Gateway", "ListenerSet", "XListenerSet", "Ingress", "HTTPRoute", "GRPCRoute", "TLSRoute", "AuthorizationPolicy":
		return true
	case "VirtualService":
		return slices.ContainsFunc(itemsAt(fieldsAt(o.value(), "spec"), "gateways"), func(name any) bool { return name != "mesh" })
	}
	return false
}

func withoutNamespace(host string) string {
	return strings.ToLower(host[strings.LastIndexByte(host, '/')+1:])
}

// matchTemplates returns the templates of one field, and records the values that the cluster shows for them.
func (s *hostSearch) matchTemplates(rendered, deployed []string) (templates []*naming.Template) {
	for i, host := range rendered {
		t := naming.ParseTemplate(withoutNamespace(host))
		if t == nil {
			continue
		}
		templates = append(templates, t)
		for j, actual := range deployed {
			isCounterpart := i == j
			if len(rendered) != len(deployed) {
				isCounterpart = !t.IsBare
			}
			if !isCounterpart || slices.Contains(rendered, actual) || snapshot.HasVariable(actual) {
				continue
			}
			for k, value := range t.Match(withoutNamespace(actual)) {
				s.known.add(t.Placeholders[k], value)
			}
		}
	}
	return templates
}

// publicTexts returns the values of the var setting, and the hosts that manifests define literally.
func (s *hostSearch) publicTexts() sets.Set[string] {
	public := sets.New(slices.Collect(maps.Values(s.Committed))...)
	for _, kind := range []string{"ServiceEntry", "VirtualService"} {
		for _, o := range s.objectsOfKind(s.deployers, kind) {
			if m := s.manifestOf(o); m != nil {
				public.Insert(fields.Scalars(m.fields)[".spec.hosts"]...)
			}
		}
	}
	return public
}

// indexHosts lists the hosts of the mesh and of the traffic data.
func (s *hostSearch) indexHosts() {
	s.observed = slices.DeleteFunc(observedHosts(s.Traffic), snapshot.HasVariable)
	for _, view := range mesh.New(s.options.Mesh).Views {
		names := naming.NewHosts(view)
		s.hosts.inMesh = s.hosts.inMesh.Union(sets.KeySet(names.ByName))
		s.observed = filter(s.observed, func(host string) bool { return names.ServiceName(host) == "" })
	}
	s.hosts.wildcards = filter(sets.List(s.hosts.inMesh), hostname.IsWildcard)
	for i := range s.options.Mesh.Sidecars {
		for _, host := range slices.Concat(hostLists(&s.options.Mesh.Sidecars[i])...) {
			s.hosts.imported.Insert(withoutNamespace(host))
		}
	}
}

func (s *hostSearch) isObservedDomain(value string) bool {
	return strings.Contains(value, ".") &&
		slices.ContainsFunc(s.observed, func(host string) bool { return strings.HasSuffix("."+host, "."+value) })
}

// dropCommittedValues lets Sidecars contain the values of the var setting that the traffic confirms. Any other can be a dummy value.
func (s *hostSearch) dropCommittedValues() {
	for _, value := range s.Committed {
		if s.isObservedDomain(value) {
			s.secrets.values = filter(s.secrets.values, func(secret string) bool { return !strings.EqualFold(secret, value) })
		}
	}
}

// addSpecified adds the values of --var that are in a route, or that are a part of an observed host.
func (s *hostSearch) addSpecified() {
	for placeholder, value := range s.Specified {
		isInUse := slices.Contains(s.secrets.values, value) || s.isObservedDomain(value) || s.completesAddress(value)
		if isInUse && snapshot.HasVariable(placeholder) {
			s.known[placeholder] = []string{value}
		}
	}
}

// guessFromTraffic matches the templates with unknown values to the observed hosts that the mesh lacks.
func (s *hostSearch) guessFromTraffic() {
	for _, t := range s.called {
		if t.IsBare || s.hosts.public.Has(t.Host) {
			continue
		}
		for _, host := range s.observed {
			values := t.Match(host)
			if s.hosts.inMesh.Has(host) || s.contradictsKnown(t, values) {
				continue
			}
			for i, value := range values {
				if s.known[t.Placeholders[i]] == nil {
					s.guessed.add(t.Placeholders[i], value)
				}
			}
		}
	}
}

func (s *hostSearch) contradictsKnown(t *naming.Template, values []string) bool {
	for i, value := range values {
		if known := s.known[t.Placeholders[i]]; known != nil && !slices.Contains(known, value) {
			return true
		}
	}
	return false
}

// selectValues makes every candidate secret, but replaces only the single value of a variable.
func (s *hostSearch) selectValues() {
	names := s.publicNames()
	all := maps.Clone(s.known)
	maps.Copy(all, s.guessed)
	single := map[string]string{} // also the short and public values, which complete a template
	for _, placeholder := range slices.Sorted(maps.Keys(all)) {
		values := all[placeholder]
		variable := s.variableOf(placeholder)
		if len(values) == 1 {
			single[placeholder] = values[0]
		}
		for _, value := range values {
			if len(value) < minSecretLength || revealsValue(names, value) || s.Committed[placeholder] == value {
				continue
			}
			s.secrets.add(value, variable)
			if len(values) > 1 {
				s.hosts.ambiguous.Insert(value)
			} else {
				s.hosts.values[placeholder] = value
			}
		}
		if s.guessed[placeholder] != nil && s.hosts.values[placeholder] != "" {
			s.warnf("The value of ${%s} was inferred from the only match in the traffic data. To use the real value, add %s.",
				variable, s.hosts.flagsFor(variable))
		}
	}
	for _, t := range s.templates {
		if slices.ContainsFunc(t.Placeholders, func(placeholder string) bool { return s.hosts.values[placeholder] != "" }) {
			s.hosts.templates[naming.FillPlaceholders(t.Host, single)] = t.Host
		}
	}
}

// variableOf returns the name of a placeholder's variable. The output of a chart does not show it, so the usual spelling applies there.
func (s *hostSearch) variableOf(placeholder string) string {
	return cmp.Or(s.secrets.variables[placeholder], s.unknown[placeholder], naming.VariableOf(placeholder))
}

// addSavedPlaceholders keeps the placeholders of saved traffic out of Sidecars, where they would match nothing.
func (s *hostSearch) addSavedPlaceholders() {
	for _, host := range observedHosts(s.Traffic) {
		for _, placeholder := range cmp.Or(naming.ParseTemplate(host), &naming.Template{}).Placeholders {
			if s.unknown[placeholder] != "" || isDomainPlaceholder(placeholder) {
				s.secrets.add(placeholder, s.variableOf(placeholder))
			}
		}
	}
}

func observedHosts(seen *traffic.Seen) []string {
	observed := sets.New[string]()
	for _, r := range seen.Records() {
		observed.Insert(r.Host)
	}
	for _, call := range seen.EndedCalls() {
		observed.Insert(call.Host)
	}
	return sets.List(observed)
}
