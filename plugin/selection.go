package plugin

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/injector"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// workloadTypes are the types that TYPE/NAME may have, as kubectl takes them.
var workloadTypes = map[string]string{
	"pod": "pod", "pods": "pod", "po": "pod", "svc": "service", "service": "service", "services": "service",
	"deploy": "deployment", "deployment": "deployment", "deployments": "deployment",
	"sts": "statefulset", "statefulset": "statefulset", "statefulsets": "statefulset",
	"ds": "daemonset", "daemonset": "daemonset", "daemonsets": "daemonset",
	"rs": "replicaset", "replicaset": "replicaset", "replicasets": "replicaset",
	"job": "job", "jobs": "job", "cj": "cronjob", "cronjob": "cronjob", "cronjobs": "cronjob",
}

// selection is what -n, -A, -l and a name ask for.
type selection struct {
	audit.Selection
	asked      string      // the name as it was typed; empty: none was
	candidates []candidate // the possible meanings of asked; Selection is the first one until the name is resolved
	global     *global
}

// newSelection selects the proxies of -n and -A.
func (g *global) newSelection() selection {
	return selection{Selection: audit.Selection{Namespace: g.selectedNamespace()}, global: g}
}

// selectionOf says which proxies -n, -A, -l and the one argument ask for.
func selectionOf(g *global, args []string, selector string, allNamespaces bool) (selection, error) {
	s := g.newSelection()
	if allNamespaces {
		s.Namespace = ""
	}
	if selector != "" {
		parsed, err := labels.Parse(selector)
		if err != nil {
			return s, usageError("-l %q: %w", selector, err)
		}
		s.Labels = func(l map[string]string) bool { return parsed.Matches(labels.Set(l)) }
	}
	if len(args) == 1 {
		return s, s.ask(args[0])
	}
	return s, nil
}

// ask parses the name of a pod, workload or Service.
func (s *selection) ask(name string) (err error) {
	if name == "" { // an unset shell variable must not select every proxy
		return usageError("the proxy's name is empty")
	}
	bare, cluster, qualified := strings.Cut(name, "@")
	if s.Cluster = cluster; qualified && cluster == "" {
		return usageError("%q: specify a cluster ID after the @", name)
	}
	if s.candidates, err = candidatesFor(bare, s.Selection); err != nil {
		return s.global.withArgumentHint(err, nil, name)
	}
	s.asked, s.Selection = name, s.candidates[0].Selection
	return nil
}

// narrowed reports whether a name was given.
func (s *selection) narrowed() bool { return s.asked != "" }

// isSystemClient reports whether the name is kube-apiserver or prometheus. A workload with that name takes precedence.
func (s *selection) isSystemClient() bool { return dataplane.SystemClient(s.asked).Known() }

// lister are the proxies of a selection (audit.ProxiesOf), or whoever else may be meant.
type lister func(*audit.Mesh, audit.Selection) []result.Proxy

// one is who was asked for: of several with the name the first.
func (s *selection) one(g *global, m *audit.Mesh, list lister, told []result.Diagnostic) (result.Proxy, error) {
	found, err := s.named(m, list, told)
	if err != nil {
		return result.Proxy{}, err
	}
	if len(found) > 1 {
		noun := "proxies"
		if found[0].Kind == result.Pod {
			noun = "pods"
		}
		g.notef("note: %d %s match %s. Using %s.", len(found), noun, s.asked, found[0].Name)
	}
	return found[0], nil
}

// named returns the proxies that the name refers to. There is at least one, and all are in one namespace.
func (s *selection) named(m *audit.Mesh, list lister, diagnostics []result.Diagnostic) ([]result.Proxy, error) {
	found, err := s.find(func(selected audit.Selection) []result.Proxy { return list(m, selected) }, m.Snapshot)
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, s.notFound(m.Snapshot, diagnostics)
	}
	return found, s.oneNamespace(&result.Audit{Proxies: found})
}

func inNamespace(namespace string) string {
	if namespace == "" {
		return ""
	}
	return " in namespace " + namespace
}

// oneNamespace refuses a name that stands for proxies of several namespaces.
func (s *selection) oneNamespace(a *result.Audit) error {
	var namespaces []string
	for _, p := range a.Proxies {
		if !slices.Contains(namespaces, p.Namespace) {
			namespaces = append(namespaces, p.Namespace)
		}
	}
	if len(namespaces) > 1 {
		return s.ambiguous(namespaces)
	}
	return nil
}

// noneOf says that a selection has none of the mesh's proxies.
func noneOf(s *audit.Selection, proxies int) string {
	where := inNamespace(s.Namespace)
	if s.Labels != nil {
		where += " with these labels"
	}
	return fmt.Sprintf("No proxies found%s; the mesh has %d in total", where, proxies)
}

// notFound is the error where there is no such proxy. It may be because of what could
// not be used: then the command line is not to blame.
func (s *selection) notFound(snap *snapshot.Snapshot, told []result.Diagnostic) error {
	if err := s.checkCluster(snap); err != nil {
		return err
	}
	err := s.others(snap)
	if result.LeftOut(told) || livecluster.IsUnread(snap.Gaps, "Pod") {
		return unreadError(fmt.Errorf("%w\nThe workload might be defined in a part of the input that could not be read", err))
	}
	return err
}

// others says which proxies there are instead of the one that was asked for.
func (s *selection) others(snap *snapshot.Snapshot) error {
	c := s.likeliest(snap)
	if audit.SelectsAmbientPod(snap, c.Selection) && c.service == "" {
		return usageError("%s is in ambient mode and has no proxy of its own. Specify its waypoint or a ztunnel instead", s.asked)
	}
	if s.Selection = c.Selection; c.service != "" {
		if _, namespaces := c.servicePods(snap); len(namespaces) == 0 {
			return usageError("there is no Service %s%s", c.service, inNamespace(c.Namespace))
		}
		return usageError("%s selects no pods with a proxy%s", s.asked, inNamespace(c.Namespace))
	}
	if err := s.withoutProxy(snap.OfCluster(s.Cluster), c); err != nil {
		return err
	}
	if hint := s.global.argumentHint(snap, []string{s.asked}); hint != "" {
		return usageError("no proxy matches %s. %s", s.asked, hint)
	}
	where := "the mesh"
	if s.Namespace != "" {
		where = "namespace " + s.Namespace
	}
	known := audit.Proxies(snap, audit.Selection{Namespace: s.Namespace})
	if len(known) == 0 {
		text := ""
		if !strings.Contains(s.asked, "/") {
			text = "; set the namespace with -n"
		}
		return usageError("no proxy matches %s: %s has no proxies%s", s.asked, where, text)
	}
	var names []string
	for _, p := range known {
		name := p.Namespace + "/" + p.Name
		if _, workload, found := strings.Cut(p.Workload, "/"); found {
			name = p.Namespace + "/" + workload
		}
		if name = result.InCluster(name, p.Cluster); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	const most = 10
	text := strings.Join(names[:min(most, len(names))], "\n  ")
	if rest := len(names) - most; rest > 0 {
		text += fmt.Sprintf("\n  and %d more", rest)
	}
	text += didYouMean(s.asked, withServices(names, snap))
	return usageError("no proxy matches %s in %s. Available workloads:\n  %s", s.asked, where, text)
}

// withServices adds the Services that select pods to a list of workload names, because either can select a proxy.
func withServices(names []string, snap *snapshot.Snapshot) []string {
	for i := range snap.Services {
		if svc := &snap.Services[i]; len(svc.Spec.Selector) > 0 {
			names = append(names, svc.Namespace+"/"+svc.Name)
		}
	}
	return names
}

// withoutProxy explains why a workload or pod has no proxy. It returns nil if there is no such workload or pod.
func (s *selection) withoutProxy(snap *snapshot.Snapshot, c candidate) error {
	workload, pods := c.lookUp(snap)
	var object *snapshot.Meta
	switch {
	case workload != nil:
		object = &workload.Meta
	case len(pods) > 0:
		object = &pods[0].Meta
	default:
		return nil
	}
	name := object.Kind + " " + object.Namespace + "/" + object.Name
	pods = slices.DeleteFunc(pods, func(p *snapshot.Pod) bool { return p.Namespace != object.Namespace })
	if len(pods) == 0 && (workload.Replicas == 0 || workload.Kind == "Job") {
		return usageError("%s has no pods now: it is scaled to zero or is between job runs", name)
	}
	reason, command := injector.WhyNoProxy(snap, pods)
	if command != "" && object.Cluster == "" {
		reason += ":\n  " + s.global.withConnection(command)
	}
	return usageError("%s %s", name, reason)
}
