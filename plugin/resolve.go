package plugin

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// candidate is one possible meaning of a name on the command line.
type candidate struct {
	audit.Selection
	service string // if set, the pods of this Service
}

// candidatesFor returns the meanings of a name in order of precedence: a pod or workload, a Service,
// then a canonical service. "jobs/report" is a Job first, and otherwise a name in the namespace jobs.
func candidatesFor(name string, filter audit.Selection) ([]candidate, error) {
	parts := strings.Split(name, "/")
	var list []candidate
	add := func(namespace, name string, kinds ...string) {
		for _, kind := range kinds {
			list = append(list, newCandidate(filter, namespace, kind, name))
			if i := strings.LastIndexByte(name, '.'); i > 0 && i < len(name)-1 && namespace == "" { // istioctl's NAME.NAMESPACE
				list = append(list, newCandidate(filter, name[i+1:], kind, name[:i]))
			}
		}
	}
	anyKind := []string{"", "service", "canonical"}
	namespace := strings.ToLower(parts[0])
	namespaced := isNamespace(namespace) && (filter.Namespace == "" || filter.Namespace == namespace)
	switch {
	case slices.Contains(parts, ""):
	case len(parts) == 1:
		add(filter.Namespace, name, anyKind...)
	case len(parts) == 2:
		if kind := workloadType(parts[0]); kind != "" {
			add(filter.Namespace, parts[1], kind)
		}
		if namespaced {
			add(namespace, parts[1], anyKind...)
		}
	case len(parts) == 3 && namespaced && workloadType(parts[1]) != "":
		add(namespace, parts[2], workloadType(parts[1]))
	}
	switch {
	case len(list) > 0:
		return list, nil
	case isNamespace(namespace) && !namespaced:
		return nil, usageError("workload %q is in namespace %s, but -n specifies %s", name, namespace, filter.Namespace)
	}
	return nil, usageError("%q: use the name of a pod or workload, NAMESPACE/NAME, or TYPE/NAME "+
		"(TYPE is deploy, sts, ds, rs, job, cronjob, pod or svc)", name)
}

// workloadType returns "deployment" for "deploy" or "Deployment.apps", and "" for an unknown type.
func workloadType(typed string) string {
	kind, _, _ := strings.Cut(strings.ToLower(typed), ".")
	if input.IsKind("ServiceEntry", kind) { // it selects no proxy, so scope reports on its hosts
		return "serviceentry"
	}
	return workloadTypes[kind]
}

func newCandidate(filter audit.Selection, namespace, kind, name string) candidate {
	c := candidate{Selection: filter}
	c.Namespace = namespace
	switch kind {
	case "":
		c.Name = name
	case "pod":
		c.Pod = name
	case "service":
		c.service, c.Pods = name, map[string]bool{}
	case "canonical":
		c.Canonical = name
	default:
		c.Workload = kind + "/" + name
	}
	return c
}

// servicePods returns the pods behind the candidate's Service, and the namespaces that have a Service of that name.
func (c *candidate) servicePods(snapshots ...*snapshot.Snapshot) (pods, namespaces map[string]bool) {
	pods, namespaces = map[string]bool{}, map[string]bool{}
	var clusters []*snapshot.Snapshot
	for _, snap := range snapshots {
		for _, cluster := range snap.Clusters() {
			if c.Cluster == "" || cluster == snap.OfCluster(c.Cluster) {
				clusters = append(clusters, cluster)
			}
		}
	}
	for _, snap := range clusters {
		for i := range snap.Services {
			svc := &snap.Services[i]
			if svc.Name != c.service || c.Namespace != "" && svc.Namespace != c.Namespace {
				continue
			}
			namespaces[svc.Namespace] = true
			for j := range snap.Pods {
				if p := &snap.Pods[j]; !p.Idle && p.Namespace == svc.Namespace && snapshot.Selects(svc.Spec.Selector, p.Labels) {
					pods[p.Namespace+"/"+p.Name] = true
				}
			}
		}
	}
	return pods, namespaces
}

// lookUp returns the workload and the pods that the candidate names, with or without a proxy. Either can be missing.
func (c *candidate) lookUp(snap *snapshot.Snapshot) (workload *snapshot.Workload, pods []*snapshot.Pod) {
	if c.Canonical != "" {
		return nil, nil
	}
	named := func(namespace, pod, kind, name string) bool {
		return c.Has(namespace, pod, strings.ToLower(kind)+"/"+name)
	}
	if i := slices.IndexFunc(snap.Workloads, func(w snapshot.Workload) bool { return named(w.Namespace, "", w.Kind, w.Name) }); i >= 0 {
		workload = &snap.Workloads[i]
	}
	for i := range snap.Pods {
		p := &snap.Pods[i]
		if kind, name := mesh.OwnerOf(p); named(p.Namespace, p.Name, kind, name) || named(p.Namespace, "", p.Owner.Kind, p.Owner.Name) {
			pods = append(pods, p)
		}
	}
	return workload, pods
}

// preferContextNamespace limits a name without a namespace to that of the kubeconfig context, if the name exists there.
func (s *selection) preferContextNamespace(snapshots ...*snapshot.Snapshot) {
	if !s.narrowed() {
		return
	}
	namespace := s.global.preferredNamespace()
	existsThere := func(c candidate) bool {
		if c.Namespace != "" {
			return false
		}
		c.Namespace = namespace
		return slices.ContainsFunc(snapshots, func(snap *snapshot.Snapshot) bool {
			workload, pods := c.lookUp(snap)
			backends, _ := c.servicePods(snap)
			return workload != nil || len(pods)+len(backends) > 0
		})
	}
	if namespace == "" || !slices.ContainsFunc(s.candidates, existsThere) {
		return
	}
	for i := range s.candidates {
		s.candidates[i].Namespace = cmp.Or(s.candidates[i].Namespace, namespace)
	}
	s.Selection = s.candidates[0].Selection
}

// find narrows the selection to the first candidate for which list returns proxies, and returns them.
// All commands resolve names here.
func (s *selection) find(list func(audit.Selection) []result.Proxy, snapshots ...*snapshot.Snapshot) ([]result.Proxy, error) {
	s.preferContextNamespace(snapshots...)
	for _, c := range s.candidates {
		if c.service != "" {
			var namespaces map[string]bool
			if c.Pods, namespaces = c.servicePods(snapshots...); len(namespaces) > 1 && len(c.Pods) > 0 {
				return nil, s.ambiguous(slices.Sorted(maps.Keys(namespaces)))
			}
		}
		found := list(c.Selection)
		if len(found) == 0 {
			continue
		}
		if c.Canonical != "" { // Selection.Has and saved reports have no labels to match it against
			if slices.ContainsFunc(found, func(p result.Proxy) bool { return !p.Idle }) { // a retired version does not represent its application
				found = slices.DeleteFunc(found, func(p result.Proxy) bool { return p.Idle })
			}
			c.Canonical, c.Pods = "", map[string]bool{}
			for i := range found {
				c.Pods[found[i].Namespace+"/"+found[i].Name] = true
			}
		}
		s.Selection = c.Selection
		return s.preferCluster(found, snapshots)
	}
	return nil, nil
}

// resolve resolves the name, if there is one, in any of the meshes or saved reports.
func (s *selection) resolve(meshes ...*input.Mesh) error {
	if !s.narrowed() {
		return nil
	}
	var snapshots []*snapshot.Snapshot
	opened := make([]*audit.Mesh, len(meshes))
	for i, m := range meshes {
		if m.Snapshot != nil {
			snapshots, opened[i] = append(snapshots, m.Snapshot), audit.Open(m.Snapshot)
		}
	}
	found, err := s.find(func(selected audit.Selection) (found []result.Proxy) {
		for i, m := range meshes {
			if opened[i] != nil {
				found = append(found, proxiesAndZtunnels(opened[i], selected)...)
			} else if selected.Canonical == "" {
				found = append(found, selected.Narrow(m.Report).Proxies...)
			}
		}
		return found
	}, snapshots...)
	last := meshes[len(meshes)-1]
	switch {
	case err != nil || len(found) > 0:
		return err
	case last.Snapshot == nil:
		return usageError("no proxy matches %s in %s", s.asked, last.Label)
	}
	return s.notFound(last.Snapshot, last.Diagnostics)
}

func (s *selection) ambiguous(namespaces []string) error {
	return usageError("%s is in several namespaces (%s): use -n or NAMESPACE/NAME", s.asked, strings.Join(namespaces, ", "))
}

// likeliest returns the candidate to explain in an error: the first one whose namespace exists.
func (s *selection) likeliest(snap *snapshot.Snapshot) candidate {
	for _, c := range s.candidates {
		if snapshot.Find(snap.Namespaces, snapshot.Key{Kind: "Namespace", Name: c.Namespace}) != nil {
			return c
		}
	}
	return s.candidates[0]
}
