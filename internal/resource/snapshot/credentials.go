package snapshot

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
)

const (
	// MaskedFormat is the first format of snapshot files and saved reports in which credentials are masked.
	MaskedFormat = 19
	// CurrentMasksFormat is the first format with the masks of this release.
	CurrentMasksFormat = 21
)

// NewMasker returns a Masker that keeps the placeholders of variables.
func NewMasker() *credential.Masker { return &credential.Masker{Keep: HasVariable} }

// MaskCredentials masks the credentials in one cluster's resources, and adds them to Credentials. A mask stays as it is.
// Build does this, so only a snapshot from a file needs it.
func (s *Snapshot) MaskCredentials() { s.maskWith(NewMasker(), NewMasker()) }

// maskWith takes two new Maskers, because a collector's header can be a plain word, which must stay in the texts of gaps.
func (s *Snapshot) maskWith(m, configs *credential.Masker) {
	s.rewrite(rewriter{spec: m.JSON, variable: configs.Variable})
	s.Credentials = s.Credentials.With(configs.Known())
	m.Granted = s.Credentials.With(m.Known())
	if m.Granted.HasGrants() {
		s.rewriteSpecs(rewriter{spec: m.JSON})
	}
	known := m.Known()
	for i := 0; known != nil && i < len(s.Gaps); i++ {
		if gap := &s.Gaps[i]; CanHaveCredentials(gap.Object.Kind) {
			gap.Text = m.Scrub(gap.Text)
		}
	}
	s.Credentials = s.Credentials.With(known)
}

// AllCredentials returns what is known about the credentials of all clusters.
func (s *Snapshot) AllCredentials() (known *credential.Known) {
	for _, cluster := range s.Clusters() {
		known = known.With(cluster.Credentials)
	}
	return known
}

// Unmasked returns a copy of the mesh with the credentials that are known. No report may be based on it.
func (s *Snapshot) Unmasked() *Snapshot {
	known := s.AllCredentials()
	if !known.HasValues() {
		return s
	}
	return s.rewritten(rewriter{spec: known.RevealJSON, variable: func(_, value string) string { return known.Reveal(value) }})
}

// rewritten returns a copy of all clusters.
func (s *Snapshot) rewritten(r rewriter) *Snapshot {
	out := s
	for name, cluster := range s.Clusters() {
		edited := *cluster
		edited.rewrite(r)
		out = out.WithCluster(name, &edited)
	}
	return out
}

// CredentialMatches returns what a file needs, instead of the credentials, to give the same results.
func (s *Snapshot) CredentialMatches() credential.Matches {
	if s.Credentials == nil {
		return nil
	}
	var specs [][]byte
	collect := func(spec []byte) []byte {
		specs = append(specs, spec)
		return nil
	}
	s.rewriteSpecs(rewriter{spec: collect, visitsAll: true})
	return s.Credentials.MatchesIn(specs)
}

// CanHaveCredentials reports whether the specs of a kind are masked.
func CanHaveCredentials(kind string) bool {
	isUnmodeled := strings.Contains(kind, ".") && kind != GatewayKind
	return isUnmodeled || slices.Contains([]string{
		"VirtualService", "AuthorizationPolicy", "RequestAuthentication", "WasmPlugin", "EnvoyFilter", "ProxyConfig", "Telemetry",
		"WorkloadGroup", "HTTPRoute", "GRPCRoute", "Ingress", "Canary", "Rollout",
	}, kind)
}

// rewriter edits the places that can have a credential. It replaces lists, maps and specs, because others can share them.
type rewriter struct {
	spec     func(json []byte) []byte // returns nil to keep the spec
	variable func(name, value string) string
	// visitsAll disables the tests that skip most routes and policies, which saves encoding them.
	visitsAll bool
}

func (s *Snapshot) rewrite(r rewriter) {
	s.rewriteSpecs(r)
	s.Overrides.MeshConfigYAML = r.variable("", s.Overrides.MeshConfigYAML)
	rewriteRows(&s.ConfigMaps, func(c *ConfigMap) (isEdited bool) {
		c.Data, isEdited = r.texts(c.Data, "mesh")
		return isEdited
	})
	rewriteRows(&s.Callers, func(c *Caller) bool {
		return rewriteRows(&c.Targets, func(t *CallerTarget) bool { return r.probe(&t.Probe) })
	})
	proxies := map[*ProxyContainer]*ProxyContainer{nil: nil}
	rewriteRows(&s.Pods, func(p *Pod) bool { return r.pod(p, proxies) })
	rewriteRows(&s.Workloads, func(w *Workload) bool {
		if w.Template == nil {
			return false
		}
		template := *w.Template
		if !r.pod(&template, proxies) {
			return false
		}
		w.Template = new(template)
		return true
	})
}

func (s *Snapshot) rewriteSpecs(r rewriter) {
	rewriteConfigs(r, &s.VirtualServices)
	rewriteConfigs(r, &s.AuthorizationPolicies)
	rewriteConfigs(r, &s.RequestAuthentications)
	rewriteConfigs(r, &s.WasmPlugins)
	rewriteConfigs(r, &s.ProxyConfigs)
	rewriteConfigs(r, &s.Telemetries)
	rewriteConfigs(r, &s.WorkloadGroups)
	rewriteRows(&s.EnvoyFilters, func(f *EnvoyFilter) bool { return rewriteSpec(r, &f.Spec) })
	rewriteRows(&s.Routing, func(route *Routing) bool { return CanHaveCredentials(route.Kind) && rewriteSpec(r, &route.Spec) })
	rewriteRows(&s.Unmodelled, func(o *Unmodelled) bool { return r.text(&o.Spec) })
	rewriteRows(&s.Generators, func(g *Generator) bool { return r.text(&g.Spec) })
}

// rewriteRows copies the list before its first edit.
func rewriteRows[T any](list *[]T, edit func(*T) bool) (isCopy bool) {
	row := new(T)
	for i := range *list {
		*row = (*list)[i]
		if !edit(row) {
			continue
		}
		if !isCopy {
			*list, isCopy = slices.Clone(*list), true
		}
		(*list)[i] = *row
	}
	return isCopy
}

func rewriteConfigs[S any](r rewriter, list *[]Config[S]) {
	rewriteRows(list, func(c *Config[S]) bool { return rewriteSpec(r, &c.Spec) })
}

// rewriteSpec takes a pointer to a pointer to an API type.
func rewriteSpec[S any](r rewriter, spec *S) bool {
	value := reflect.ValueOf(*spec)
	if !value.IsValid() || value.IsNil() || !r.visitsAll && !mightHaveCredential(*spec) {
		return false
	}
	text, err := json.Marshal(*spec)
	if err != nil {
		return false
	}
	text = r.spec(text)
	edited, _ := reflect.New(value.Type().Elem()).Interface().(S)
	if text == nil || json.Unmarshal(text, edited) != nil {
		return false
	}
	*spec = edited
	return true
}

func (r rewriter) text(spec *string) bool {
	edited := r.spec([]byte(*spec))
	if edited != nil {
		*spec = string(edited)
	}
	return edited != nil
}

func (r rewriter) texts(texts map[string]string, key string) (_ map[string]string, isEdited bool) {
	edited := r.variable("", texts[key])
	if edited == texts[key] {
		return texts, false
	}
	texts = maps.Clone(texts)
	texts[key] = edited
	return texts, true
}

// pod edits a proxy's metadata. proxies has the result for each container, because pods share them.
func (r rewriter) pod(p *Pod, proxies map[*ProxyContainer]*ProxyContainer) (isEdited bool) {
	p.Annotations, isEdited = r.texts(p.Annotations, proxyConfigAnnotation)
	before := p.Proxy
	if _, isDone := proxies[before]; !isDone {
		proxies[before] = r.container(before)
	}
	p.Proxy = proxies[before]
	return r.probes(p) || isEdited || p.Proxy != before
}

func (r rewriter) probes(p *Pod) bool {
	before := [2]any{p.Checks, p.Startup}
	if p.Checks != nil {
		checks := *p.Checks
		if checks.Scrape != nil {
			checks.Scrape = new(*checks.Scrape)
		}
		isScrapeEdited := checks.Scrape != nil && r.probe(checks.Scrape)
		if rewriteRows(&checks.Probes, r.probe) || isScrapeEdited {
			p.Checks = new(checks)
		}
	}
	if p.Startup != nil {
		if startup := *p.Startup; rewriteRows(&startup.DirectProbes, r.probe) {
			p.Startup = new(startup)
		}
	}
	return before != [2]any{p.Checks, p.Startup}
}

func (r rewriter) probe(p *Probe) bool {
	before := p.Path
	p.Path = r.variable(credential.PathName, before)
	return p.Path != before
}

func (r rewriter) container(c *ProxyContainer) *ProxyContainer {
	edited := *c
	isEdited := rewriteRows(&edited.Env, func(e *EnvVar) bool {
		before := e.Value
		e.Value = r.variable(e.Name, before)
		return e.Value != before
	})
	if !isEdited {
		return c
	}
	return new(edited)
}

// mightHaveCredential is a fast test for the kinds that a mesh has by the thousand.
func mightHaveCredential(spec any) bool {
	switch spec := spec.(type) {
	case *networking.VirtualService:
		return slices.ContainsFunc(spec.GetHttp(), routeMightHaveCredential)
	case *security.AuthorizationPolicy:
		return slices.ContainsFunc(spec.GetRules(), ruleMightHaveCredential)
	case interface{ ProtoMessage() }:
		return true
	default: // a route of the Gateway API
		text, _ := json.Marshal(spec) // rewriteSpec handles an error
		hasValues := bytes.Contains(text, []byte("eader")) || bytes.Contains(text, []byte("queryParams")) || bytes.ContainsAny(text, "?@")
		return hasValues || credential.MightBeInPath(string(text))
	}
}

func ruleMightHaveCredential(rule *security.Rule) bool {
	return len(rule.GetWhen()) > 0 || slices.ContainsFunc(rule.GetTo(), func(to *security.Rule_To) bool {
		return slices.ContainsFunc(slices.Concat(to.GetOperation().GetPaths(), to.GetOperation().GetNotPaths()), credential.MightBeInPath)
	})
}

func routeMightHaveCredential(route *networking.HTTPRoute) bool {
	found := route.GetDirectResponse().GetBody() != nil || headersMightHaveCredential(route.GetHeaders())
	rewrite := route.GetRewrite()
	paths := rewrite.GetUri() + rewrite.GetUriRegexRewrite().GetRewrite() + route.GetRedirect().GetUri()
	found = found || strings.Contains(paths, "?")
	paths += " " + rewrite.GetUriRegexRewrite().GetMatch() + " " + route.GetRedirect().GetPrefixRewrite()
	for _, destination := range route.GetRoute() {
		found = found || headersMightHaveCredential(destination.GetHeaders())
	}
	for _, match := range route.GetMatch() {
		paths += " " + match.GetUri().GetExact() + match.GetUri().GetPrefix() + match.GetUri().GetRegex()
		for _, conditions := range []map[string]*networking.StringMatch{match.GetHeaders(), match.GetWithoutHeaders(), match.GetQueryParams()} {
			for name, m := range conditions {
				found = found || credential.MightBeIn(name, m.GetExact()+m.GetPrefix()+m.GetRegex())
			}
		}
	}
	return found || credential.MightBeInPath(paths)
}

func headersMightHaveCredential(headers *networking.Headers) bool {
	request, response := headers.GetRequest(), headers.GetResponse()
	for _, values := range []map[string]string{request.GetSet(), request.GetAdd(), response.GetSet(), response.GetAdd()} {
		for name, value := range values {
			if credential.MightBeIn(name, value) {
				return true
			}
		}
	}
	return false
}
