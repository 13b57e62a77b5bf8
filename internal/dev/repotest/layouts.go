package repotest

import (
	"fmt"
	"path"
	"strings"
)

const repositoryURL = "https://git.example.com/platform.git"

var environments = []string{Selected, "staging"}

// Root is a directory that is deployed.
type Root struct {
	Dir string
	// Namespace is that of the resources that specify none. If Overrides is set, it is that of all resources.
	Namespace string
	Overrides bool
	// Release and Values are set for a chart with several releases.
	Release string
	Values  map[string]any
}

func (r *Repository) addLayout() {
	switch r.options.Layout {
	case Plain, Teams:
		for _, team := range r.Teams {
			r.addTeamDirectory(team, path.Join("teams", team.Name), r.options.Layout == Teams)
			r.deploy(Selected, Root{Dir: path.Join("teams", team.Name)})
		}
		r.Target = r.Path("teams")
		r.Input = []string{"-f", r.Target, "-R"}
		return
	case Overlays, Flux:
		for _, team := range r.Teams {
			r.addOverlays(team)
		}
	case Argo:
		for _, team := range r.Teams {
			if r.chance(50) {
				r.addOverlays(team)
			} else {
				r.addDirectories(team)
			}
		}
	case Charts:
		for _, team := range r.Teams {
			r.addChart(team)
		}
	case AppOfApps, HelmReleases: // see addReleases
	}
	r.addEntryPoints()
}

func (r *Repository) deploy(environment string, root Root) {
	r.Environments[environment] = append(r.Environments[environment], root)
}

// addEntryPoints adds the controllers, and sometimes a settings file.
func (r *Repository) addEntryPoints() {
	settings := "environments:\n"
	for _, environment := range environments {
		dir := path.Join("clusters", environment)
		if r.options.Layout == Overlays {
			dir = path.Join("envs", environment)
		}
		settings += fmt.Sprintf("  %s: [%s]\n", environment, dir)
		if environment == Selected {
			r.Input = []string{"-f", r.Path(dir), "-R"}
		}
		for _, root := range r.Environments[environment] {
			name := path.Base(root.Dir)
			switch r.options.Layout {
			case Flux:
				r.files[path.Join(dir, name+".yaml")] = fluxKustomization(name, root)
			case Argo, Charts:
				r.files[path.Join(dir, name+".yaml")] = application(name, root)
			default:
			}
		}
		if r.options.Layout == Charts { // whatever applies the Applications also applies the manifests beside them
			r.deploy(environment, Root{Dir: dir})
		}
	}
	r.Target = r.Dir
	if r.chance(50) {
		r.files[".mesh-audit.yaml"] = settings
		r.Input = []string{"--settings", r.Path(".mesh-audit.yaml"), "--environment", Selected}
	}
}

// TargetWithoutInput returns the directory to update if only a cluster or snapshot shows the environment.
func (r *Repository) TargetWithoutInput() string {
	if r.Environments["staging"] == nil || r.options.Layout == Charts {
		return r.Target
	}
	return r.Path(path.Join("envs", Selected))
}

// documentsOf returns a team's resources without its Sidecar. namespace can be empty.
func (r *Repository) documentsOf(team *Team, namespace string) (documents []string) {
	for _, app := range team.Apps {
		documents = append(documents, workload(app), service(app))
	}
	if r.options.Extra != nil {
		documents = append(documents, r.options.Extra(team, r.random)...)
	}
	for i := range documents {
		documents[i] = inNamespace(documents[i], namespace)
	}
	return documents
}

func inNamespace(document, namespace string) string {
	if namespace == "" {
		return document
	}
	return strings.Replace(document, "\nmetadata:\n", "\nmetadata:\n  namespace: "+namespace+"\n", 1)
}

func join(documents ...string) string { return strings.Join(documents, "---\n") }

func (r *Repository) addTeamDirectory(team *Team, dir string, isKustomized bool) {
	namespace := team.Name
	kustomization := "# Owned by " + team.Name + ".\nresources:\n- namespace.yaml\n- apps.yaml # all workloads\n"
	if team.Hosts != nil {
		kustomization += "- mesh/sidecar.yaml\n"
	}
	if isKustomized && r.chance(50) {
		namespace = ""
		kustomization += "namespace: " + team.Name + "\n"
	}
	r.files[path.Join(dir, "namespace.yaml")] = namespaceManifest(team.Name)
	r.files[path.Join(dir, "apps.yaml")] = join(r.documentsOf(team, namespace)...)
	sidecarFile := "sidecar.yaml"
	if isKustomized {
		r.files[path.Join(dir, "kustomization.yaml")] = kustomization
		sidecarFile = "mesh/sidecar.yaml"
	}
	if team.Hosts != nil {
		r.files[path.Join(dir, sidecarFile)] = inNamespace(sidecar(team.Hosts), namespace)
	}
}

// addDirectories gives each environment its own copy of a team's plain files.
func (r *Repository) addDirectories(team *Team) {
	for _, environment := range environments {
		dir := path.Join("envs", environment, team.Name)
		r.addTeamDirectory(team, dir, false)
		r.deploy(environment, Root{Dir: dir, Namespace: team.Name})
	}
}

// addOverlays puts a team's Sidecar in the base or in each overlay. An overlay can also patch the hosts of the base.
func (r *Repository) addOverlays(team *Team) {
	if !r.options.NoPrefixes && r.chance(25) {
		team.Prefix = "eu-"
	}
	base := path.Join("base", team.Name)
	r.files[path.Join(base, "apps.yaml")] = join(r.documentsOf(team, "")...)
	baseKustomization := "resources: [apps.yaml]\n"
	overlay := "resources:\n  - ../../../" + base + "\n  - namespace.yaml\n"
	overlayFiles := map[string]string{"namespace.yaml": namespaceManifest(team.Name)}
	place := r.random.IntN(4)
	if team.Hosts != nil && place > 0 {
		baseKustomization = "resources: [apps.yaml, sidecar.yaml]\n"
		r.files[path.Join(base, "sidecar.yaml")] = sidecar(team.Hosts)
	}
	switch {
	case team.Hosts == nil:
	case place == 0:
		overlay += "  - sidecar.yaml\n"
		overlayFiles["sidecar.yaml"] = sidecar(team.Hosts)
	case place == 1:
		overlay += "patches:\n  - path: hosts.yaml\n"
		overlayFiles["hosts.yaml"] = sidecar(team.Hosts)
	case place == 2:
		overlay += "patches:\n  - patch: |-\n      " + strings.ReplaceAll(strings.TrimSpace(sidecar(team.Hosts)), "\n", "\n      ") + "\n"
	default:
		team.HasSharedSidecar = true
	}
	r.files[path.Join(base, "kustomization.yaml")] = baseKustomization
	byController := r.options.Layout == Flux && r.chance(40)
	if !byController {
		overlay += "namespace: " + team.Name + "\n"
	}
	if team.Prefix != "" {
		overlay += "namePrefix: " + team.Prefix + "\n"
	}
	for _, environment := range environments {
		dir := path.Join("envs", environment, team.Name)
		r.files[path.Join(dir, "kustomization.yaml")] = overlay + "labels:\n  - pairs: {environment: " + environment + "}\n"
		for name, text := range overlayFiles {
			r.files[path.Join(dir, name)] = text
		}
		r.deploy(environment, Root{Dir: dir, Namespace: team.Name, Overrides: byController})
	}
}

func (r *Repository) addChart(team *Team) {
	dir := path.Join("charts", team.Name)
	const namespace = `"{{ .Release.Namespace }}"`
	r.files[path.Join(dir, "Chart.yaml")] = "apiVersion: v2\nname: " + team.Name + "\nversion: 1.0.0\n"
	r.files[path.Join(dir, "templates", "namespace.yaml")] = namespaceManifest("{{ .Release.Namespace }}")
	r.files[path.Join(dir, "templates", "apps.yaml")] = join(r.documentsOf(team, namespace)...)
	if team.Hosts != nil {
		r.files[path.Join(dir, "templates", "sidecar.yaml")] = inNamespace(sidecar(team.Hosts), namespace)
	}
	team.IsShared = r.chance(40)
	team.HasSharedSidecar = team.IsShared && team.Hosts != nil
	r.deploy(Selected, Root{Dir: dir, Namespace: team.Name})
	if team.IsShared {
		r.deploy("staging", Root{Dir: dir, Namespace: team.Name})
	}
}

func namespaceManifest(name string) string {
	return "apiVersion: v1\nkind: Namespace\nmetadata:\n  name: " + name + "\n  labels:\n    istio-injection: enabled\n"
}

func workload(app string) string {
	return fmt.Sprintf(`apiVersion: apps/v1
kind: Deployment
metadata:
  name: %[1]s
spec:
  selector:
    matchLabels: {app: %[1]s}
  template:
    metadata:
      labels:
        app: %[1]s # also in the selector
    spec:
      containers:
      - {name: app, image: example/app}
`, app)
}

func service(app string) string {
	return fmt.Sprintf(`apiVersion: v1
kind: Service
metadata:
  name: %[1]s
spec:
  selector: {app: %[1]s}
  ports:
  - {name: http, port: 8080}
`, app)
}

func sidecar(hosts []string) string {
	return "apiVersion: networking.istio.io/v1\nkind: Sidecar\nmetadata:\n  name: default\nspec:\n  egress:\n  - hosts:\n" +
		"    # reviewed\n    - '" + strings.Join(hosts, "'\n    - '") + "'\n"
}

func fluxKustomization(name string, root Root) string {
	text := fmt.Sprintf(`apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: %s, namespace: flux-system}
spec:
  interval: 10m
  prune: true
  sourceRef: {kind: GitRepository, name: flux-system}
  path: ./%s
`, name, root.Dir)
	if root.Overrides {
		text += "  targetNamespace: " + root.Namespace + "\n"
	}
	return text
}

func application(name string, root Root) string {
	return fmt.Sprintf(`apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: %s, namespace: argocd}
spec:
  project: default
  source: {repoURL: %q, path: %s}
  destination: {server: https://kubernetes.default.svc, namespace: %s}
`, name, repositoryURL, root.Dir, root.Namespace)
}
