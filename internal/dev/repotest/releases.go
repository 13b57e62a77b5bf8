package repotest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
)

const (
	sharedChart = "charts/service"
	localServer = "https://kubernetes.default.svc"
)

// ProjectFile has the AppProject of the selected environment, if there is one. Its last field is namespaceResourceWhitelist.
const ProjectFile = "clusters/" + Selected + "/project.yaml"

// addReleases deploys each application from one chart. Six consecutive seeds have every combination of the optional features.
func (r *Repository) addReleases(t testing.TB) {
	isArgo := r.options.Layout == AppOfApps
	isRestricted := r.options.Seed%3 < 2
	r.hasHub = isArgo && r.options.Seed%2 == 0
	if !isArgo {
		r.remoteChart = t.TempDir()
	}
	if !isArgo && isRestricted {
		r.Variables = map[string]string{"DOMAIN": fmt.Sprintf("d%d.example", r.random.Uint32()), "API_KEY": fmt.Sprint("key", r.random.Uint64())}
	}
	r.writeChart(t, cmp.Or(r.remoteChart, r.Path(sharedChart)))
	for _, environment := range environments {
		dir := path.Join("envs", environment)
		r.deploy(environment, Root{Dir: r.manifestDir(environment)})
		for _, team := range r.Teams {
			r.addTeamReleases(environment, team)
		}
		entry := path.Join("clusters", environment, "root.yaml")
		if isArgo {
			r.files[entry] = application("root", Root{Dir: dir, Namespace: "argocd"})
		} else {
			r.files[entry] = fluxKustomization("apps", Root{Dir: dir}) + "  postBuild: {substituteFrom: [{kind: Secret, name: variables}]}\n"
			r.addKustomization(dir)
		}
		if r.hasHub {
			r.files[path.Join(dir, "platform.yaml")] = r.inCluster(environment, application("platform", Root{Dir: r.manifestDir(environment)}))
		}
	}
	if isArgo && isRestricted {
		r.files[ProjectFile] = project
	}
	r.Target = r.Path(path.Join("envs", Selected))
}

// manifestDir returns the directory whose plain manifests reach the workloads' cluster.
func (r *Repository) manifestDir(environment string) string {
	if r.hasHub {
		return path.Join("envs", environment, "platform")
	}
	return path.Join("envs", environment)
}

// ExtraFile returns the file that has the documents of Options.Extra, after the Namespace.
func (r *Repository) ExtraFile(environment, team string) string {
	return path.Join(r.manifestDir(environment), team+".yaml")
}

func (r *Repository) addTeamReleases(environment string, team *Team) {
	var documents []string
	if team.Hosts != nil {
		documents = append(documents, sidecar(team.Hosts))
	}
	if r.Variables != nil && team == r.Teams[0] {
		documents = append(documents, secretHost)
	}
	if r.options.Extra != nil {
		documents = append(documents, r.options.Extra(team, r.random)...)
	}
	text := namespaceManifest(team.Name)
	for _, document := range documents {
		text = join(text, inNamespace(document, team.Name))
	}
	if r.Variables != nil { // the condition holds for every request without that key
		text = strings.ReplaceAll(text, "rules: [{", `rules: [{when: [{key: "request.headers[x-key]", notValues: ["${API_KEY}"]}], `)
	}
	r.files[r.ExtraFile(environment, team.Name)] = text
	for _, app := range team.Apps {
		values := map[string]any{"Deployment": map[string]any{"app": app}, "Service": map[string]any{}}
		root := Root{Dir: sharedChart, Namespace: team.Name, Release: app, Values: values}
		r.deploy(environment, root)
		r.files[path.Join("envs", environment, app+".yaml")] = r.releaseManifest(environment, root)
	}
}

func (r *Repository) addKustomization(dir string) {
	text := "resources:\n"
	for _, name := range slices.Sorted(maps.Keys(r.files)) {
		if path.Dir(name) == dir {
			text += "- " + path.Base(name) + "\n"
		}
	}
	r.files[path.Join(dir, "kustomization.yaml")] = text
}

// writeChart writes a chart whose values are the labels of its Service and of its Deployment's pods, by kind.
func (r *Repository) writeChart(t testing.TB, dir string) {
	const name = "RELEASE"
	deployment := strings.Replace(workload(name), "\n        app: "+name+" # also in the selector", " {{ toJson .Values.Deployment }}", 1)
	labeled := strings.Replace(service(name), "metadata:\n", "metadata:\n  labels: {{ toJson .Values.Service }}\n", 1)
	template := strings.ReplaceAll(join(deployment, labeled), name, `"{{ .Release.Name }}"`)
	must(t, os.MkdirAll(filepath.Join(dir, "templates"), 0o755))
	must(t, os.WriteFile(filepath.Join(dir, "templates", "app.yaml"), []byte(template), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "Chart.yaml"), []byte("apiVersion: v2\nname: service\nversion: 1.0.0\n"), 0o600))
}

func (r *Repository) releaseManifest(environment string, root Root) string {
	values, _ := json.Marshal(root.Values) // they are maps of strings
	if r.options.Layout == AppOfApps {
		root.Dir += fmt.Sprintf(", helm: {valuesObject: %s}", values)
		return r.inCluster(environment, application(root.Release, root))
	}
	return fmt.Sprintf(`apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: %s, namespace: %s}
spec:
  chart: {spec: {chart: service, version: 1.0.0, sourceRef: {kind: HelmRepository, name: charts}}}
  values: %s
`, root.Release, root.Namespace, values)
}

func (r *Repository) inCluster(environment, application string) string {
	if r.hasHub {
		return strings.Replace(application, localServer, "https://"+environment+".example.com", 1)
	}
	return application
}

// SetLabels edits the values of a release in the selected environment. kind is Service or Deployment, and each label is KEY=VALUE or KEY-.
func (r *Repository) SetLabels(t testing.TB, release, kind string, edits []string) {
	t.Helper()
	roots := r.Environments[Selected]
	root := roots[slices.IndexFunc(roots, func(root Root) bool { return root.Release == release })]
	own := root.Values[kind].(map[string]any)
	for _, edit := range edits {
		if key, value, isSet := strings.Cut(edit, "="); isSet {
			own[key] = value
		} else {
			delete(own, strings.TrimSuffix(key, "-"))
		}
	}
	r.Write(t, path.Join("envs", Selected, release+".yaml"), r.releaseManifest(Selected, root))
}

func (r *Repository) substitute(text string) string {
	for name, value := range r.Variables {
		text = strings.ReplaceAll(text, "${"+name+"}", value)
	}
	return text
}

const secretHost = `apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: partner
spec:
  hosts: ["api.${DOMAIN}"]
  ports: [{name: tls, number: 443, protocol: TLS}]
  resolution: DNS
`

const project = `apiVersion: argoproj.io/v1alpha1
kind: AppProject
metadata: {name: default, namespace: argocd}
spec:
  destinations: [{server: '*', namespace: '*'}]
  namespaceResourceWhitelist:
  - {group: '', kind: '*'}
  - {group: apps, kind: '*'}
  - {group: batch, kind: '*'}
  - {group: argoproj.io, kind: '*'}
`

// HasReleases reports one of the ReleaseLayouts.
func (r *Repository) HasReleases() bool { return slices.Contains(ReleaseLayouts, r.options.Layout) }

// track adds the label with which Argo CD or Flux marks its resources in a cluster.
func (r *Repository) track(object *unstructured.Unstructured, root Root) {
	const argoLabel = "argocd.argoproj.io/instance"
	var mark labels.Set
	switch {
	case !r.HasReleases():
		return
	case r.hasHub:
		mark = labels.Set{argoLabel: cmp.Or(root.Release, "platform")}
	case r.options.Layout == AppOfApps:
		mark = labels.Set{argoLabel: cmp.Or(root.Release, "root")}
	case root.Release != "":
		mark = labels.Set{"helm.toolkit.fluxcd.io/name": root.Release}
	default:
		mark = labels.Set{"kustomize.toolkit.fluxcd.io/name": "apps"}
	}
	object.SetLabels(labels.Merge(object.GetLabels(), mark))
}
