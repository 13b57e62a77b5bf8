package kustomize

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/kustomize/api/types"
	kyaml "sigs.k8s.io/kustomize/kyaml/yaml"

	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// maxKustomizations limits one build, because links can multiply directories.
const maxKustomizations = 10_000

// plan collects the files of a build, renders its charts and removes its remote resources.
type plan struct {
	build          *Build
	kustomizations []*kustomization // the root is first
	byDir          map[string]*kustomization
	files          map[string][]byte
	withSchemas    map[string][]byte // the original text of the files with CustomResourceDefinitions
	parsed         map[string][]source.Document
	charts         map[string]renderedChart // shared with a second attempt, so that each release is recorded once
	offline        error                    // why an earlier attempt with remote resources failed
	partial        bool
	unlisted       bool // a newer Kustomize might accept a kustomization whose inputs were not listed
	out            Output
	err            error    // the first one; planning continues in order to list all inputs
	users          []string // see request
}

type kustomization struct {
	types.Kustomization
	file      source.Path
	namespace string // the outermost namespace, which overrides the others
	visiting  bool
}

type renderedChart struct {
	docs     []source.Document
	complete bool
}

func newPlan(b *Build, charts map[string]renderedChart, offline error) *plan {
	p := &plan{build: b, byDir: map[string]*kustomization{}, files: map[string][]byte{}, parsed: map[string][]source.Document{}}
	p.charts, p.offline = charts, offline
	root := &kustomization{file: b.Dir.Join("kustomization.yaml")}
	if b.Generate {
		root.Resources = slices.Clone(b.Resources)
	} else if root = p.read(b.Dir); root == nil {
		return p
	}
	b.Overrides.apply(root)
	p.add(root, "")
	p.addDocuments(root, b.Documents)
	return p
}

func (p *plan) fail(err error) {
	if p.err == nil {
		p.err = err
	}
}

func read(dir source.Path) (*kustomization, error) {
	k := &kustomization{file: File(dir)}
	if k.file.IsZero() {
		return nil, fmt.Errorf("%s has no kustomization.yaml", dir)
	}
	text, err := k.file.Read()
	if err != nil {
		return k, err
	}
	if err = k.Unmarshal(text); err == nil {
		err = k.CheckEmpty()
	}
	if err != nil {
		return k, fmt.Errorf("%s: %w", k.file, err)
	}
	return k, nil
}

// Includes returns the paths that a kustomization includes directly, and whether it is a Component.
func Includes(dir source.Path) (included []source.Path, component bool) {
	k, _ := read(dir) // building it reports the error
	if k == nil {
		return nil, false
	}
	for _, name := range slices.Concat(k.Resources, k.Bases, k.Components, k.Generators, k.Transformers) {
		included = append(included, dir.Join(name))
	}
	return included, k.Kind == types.ComponentKind
}

// Namespace returns the namespace that a kustomization gives to all of its resources, or "".
func Namespace(dir source.Path) string {
	k, _ := read(dir) // building it reports the error
	if k == nil {
		return ""
	}
	return k.Namespace
}

func (p *plan) read(dir source.Path) *kustomization {
	k, err := read(dir)
	if k != nil {
		p.out.Inputs = append(p.out.Inputs, k.file)
	}
	if err != nil {
		p.fail(err)
		p.unlisted = p.unlisted || strings.Contains(err.Error(), "unknown field")
		return nil
	}
	for _, warning := range *k.CheckDeprecatedFields() {
		p.out.Deprecations = append(p.out.Deprecations, k.file.String()+": "+strings.TrimPrefix(warning, "# Warning: "))
	}
	k.FixKustomization()
	return k
}

func (p *plan) add(k *kustomization, namespace string) {
	dir := k.file.Dir()
	k.namespace, k.visiting = cmp.Or(namespace, k.Namespace), true
	p.byDir[dir.Key()], p.kustomizations = k, append(p.kustomizations, k)
	k.Resources = slices.DeleteFunc(k.Resources, func(name string) bool { return p.filterLocal(dir, name) })
	for _, list := range []*[]string{&k.Resources, &k.Components, &k.Generators, &k.Transformers, &k.Validators} {
		*list = slices.DeleteFunc(*list, func(name string) bool { return p.omitRemote(k, name) })
		for i, name := range *list {
			if !strings.Contains(name, "\n") && !isRemote(dir, name) {
				(*list)[i] = p.include(k, name)
			}
		}
	}
	p.addAuxiliaryFiles(k)
	p.restorePatchedSchemas(k)
	k.Generators = slices.DeleteFunc(k.Generators, func(name string) bool { return p.isSecretPlugin(dir.Join(name)) })
	p.addCharts(k)
	k.visiting = false
}

// include adds a file or directory, and returns the name under which the build finds it.
func (p *plan) include(k *kustomization, name string) string {
	target := k.file.Dir().Join(name)
	info, err := target.Stat()
	switch {
	case err != nil:
		p.fail(fmt.Errorf("%s: %w", k.file, err))
		return name
	case !info.IsDir():
		p.addFile(target)
		return name
	}
	target = target.Resolved()
	switch known := p.byDir[target.Key()]; {
	case known != nil && known.visiting:
		p.fail(fmt.Errorf("%s: including %s creates a cycle", k.file, name))
	case len(p.kustomizations) > maxKustomizations:
		p.fail(fmt.Errorf("%s: the build includes more than %d kustomizations", k.file, maxKustomizations))
	case known == nil:
		if child := p.read(target); child != nil {
			p.add(child, k.namespace)
		}
	}
	return "./" + target.From(k.file.Dir())
}

func (p *plan) addFile(file source.Path) {
	if _, known := p.files[file.Key()]; known {
		return
	}
	p.out.Inputs = append(p.out.Inputs, file)
	data, err := file.Read()
	if err != nil && !slices.Contains([]string{".yaml", ".yml", ".json"}, path.Ext(file.Base())) {
		data, err = file.ReadRaw(userfile.Config) // a generator's binary file
	}
	if err != nil {
		p.fail(err)
		return
	}
	p.addText(file, data)
}

func (p *plan) addText(file source.Path, data []byte) {
	if err := source.CheckAliases(file.String(), data); err != nil {
		p.fail(err)
		return
	}
	p.files[file.Key()] = p.withoutSchemas(file.Key(), data)
}

// addAuxiliaryFiles adds the patches, generator sources and configuration files.
func (p *plan) addAuxiliaryFiles(k *kustomization) {
	dir := k.file.Dir()
	addOrOmit := func(name string) (omitted bool) {
		if name != "" && !strings.ContainsAny(name, "\n{") && !isRemote(dir, name) {
			p.addFile(dir.Join(name))
		}
		return p.omitRemote(k, name)
	}
	k.Crds, k.Configurations = slices.DeleteFunc(k.Crds, addOrOmit), slices.DeleteFunc(k.Configurations, addOrOmit)
	k.Patches = slices.DeleteFunc(k.Patches, func(patch Patch) bool { return addOrOmit(patch.Path) })
	k.PatchesJson6902 = slices.DeleteFunc(k.PatchesJson6902, func(patch Patch) bool { return addOrOmit(patch.Path) })
	k.PatchesStrategicMerge = slices.DeleteFunc(k.PatchesStrategicMerge, func(name types.PatchStrategicMerge) bool {
		return addOrOmit(string(name))
	})
	k.Replacements = slices.DeleteFunc(k.Replacements, func(r types.ReplacementField) bool { return addOrOmit(r.Path) })
	if addOrOmit(k.OpenAPI["path"]) {
		k.OpenAPI = nil
	}
	for i, generator := range k.generators() {
		omit := func(name string) bool {
			if _, file, keyed := strings.Cut(name, "="); keyed && !remotePrefix.MatchString(name) {
				name = file
			}
			// The files of Secrets are often kept out of Git, and their content does not affect the analysis.
			return i >= len(k.ConfigMapGenerator) && dir.Join(name).IsMissing() || addOrOmit(name)
		}
		generator.FileSources = slices.DeleteFunc(generator.FileSources, omit)
		generator.EnvSources = slices.DeleteFunc(generator.EnvSources, omit)
	}
}

// generators returns the ConfigMap generators, followed by the Secret generators.
func (k *kustomization) generators() (out []*types.GeneratorArgs) {
	for i := range k.ConfigMapGenerator {
		out = append(out, &k.ConfigMapGenerator[i].GeneratorArgs)
	}
	for i := range k.SecretGenerator {
		out = append(out, &k.SecretGenerator[i].GeneratorArgs)
	}
	return out
}

// isSecretPlugin reports the configuration of a generator plugin that decrypts Secrets. Other plugins fail the build.
func (p *plan) isSecretPlugin(file source.Path) bool {
	docs := p.documents(file.Key())
	return len(docs) > 0 && !slices.ContainsFunc(docs, func(d source.Document) bool {
		return d.Kind != "ksops" && d.Kind != "SopsSecretGenerator"
	})
}

func (p *plan) addCharts(k *kustomization) {
	home := types.HelmDefaultHome
	if k.HelmGlobals != nil {
		home = cmp.Or(k.HelmGlobals.ChartHome, home)
	}
	for i, entry := range k.HelmCharts {
		entry.Namespace = cmp.Or(entry.Namespace, k.namespace)
		key := fmt.Sprint(i, k.file.Key())
		chart, known := p.charts[key]
		if !known {
			chart.docs, chart.complete = p.build.Chart(Chart{HelmChart: entry, File: k.file, Home: k.file.Dir().Join(home)})
			for i := range chart.docs {
				keepNamespace(&chart.docs[i])
			}
			p.charts[key] = chart
		}
		p.partial = p.partial || !chart.complete
		p.addDocuments(k, chart.docs)
	}
	k.HelmCharts, k.HelmGlobals = nil, nil
}

// keepNamespace protects a namespace that the chart has set from the namespace field, as Kustomize does since 5.8.
func keepNamespace(doc *source.Document) {
	node, err := kyaml.Parse(string(doc.Text))
	if doc.Namespace == "" || err != nil || node.PipeE(kyaml.SetAnnotation(konfig.HelmGeneratedAnnotation, "true")) != nil {
		return
	}
	if text, err := node.String(); err == nil {
		doc.Text = []byte(text)
	}
}

// addDocuments gives each document a virtual file, so that its origin leads back to its source.
func (p *plan) addDocuments(k *kustomization, docs []source.Document) {
	for _, doc := range docs {
		file := k.file.Dir().Join(fmt.Sprintf(".rendered-%d.yaml", len(p.files)))
		p.files[file.Key()], p.parsed[file.Key()] = doc.Text, []source.Document{doc}
		k.Resources = append(k.Resources, file.Base())
	}
}

func (p *plan) documents(key string) []source.Document {
	if _, known := p.parsed[key]; !known {
		p.parsed[key] = source.Split(p.build.Dir.At(key).String(), p.files[key])
	}
	return p.parsed[key]
}

// remotePrefix is how Kustomize distinguishes a repository or URL from a path (api/internal/git/repospec.go).
var remotePrefix = regexp.MustCompile(`(?i)^(git::)?([a-z][a-z0-9+.-]*://|[a-z][a-z0-9-]*@|github\.com[/:])`)

// urlUser accepts no character with which the user could end the URL's authority, and so name another host.
var urlUser = regexp.MustCompile(`^(?:git::)?(?:\w+://)?([\w.+-]+@)`)

func isRemote(dir source.Path, name string) bool {
	if strings.Contains(name, "\n") || !remotePrefix.MatchString(name) && !strings.Contains(name, "?ref=") {
		return false
	}
	return strings.Contains(name, "://") || !dir.Join(name).IsFile()
}

// filterLocal applies Build.FilterResource to an entry of the resources field.
func (p *plan) filterLocal(dir source.Path, name string) (omit bool) {
	if p.build.FilterResource == nil || isRemote(dir, name) {
		return false
	}
	file := dir.Join(name)
	remaining, isFiltered := p.build.FilterResource(file)
	if !isFiltered {
		p.out.Resources = append(p.out.Resources, file)
		return false
	}
	p.partial = true
	if len(remaining) == 0 {
		return true
	}
	p.out.Inputs = append(p.out.Inputs, file)
	p.addText(file, remaining)
	return false
}

func (p *plan) omitRemote(k *kustomization, name string) bool {
	if !isRemote(k.file.Dir(), name) {
		return false
	}
	p.build.Hosts.Use(name)
	cause := cmp.Or(p.build.limit().Check(name), p.offline)
	if p.build.Network && cause == nil {
		p.out.Downloaded = true
		if match := urlUser.FindStringSubmatch(name); match != nil && !slices.Contains(p.users, match[1]) {
			p.users = append(p.users, match[1])
		}
		return false
	}
	p.partial = true
	p.out.Omitted = append(p.out.Omitted, Remote{URL: name, Namespace: k.namespace, File: k.file, Cause: cause})
	return true
}
