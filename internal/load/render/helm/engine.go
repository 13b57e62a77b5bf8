package helm

import (
	"bytes"
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/chart/common"
	commonutil "helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/chart/loader/archive"
	chartv2 "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	chartutil "helm.sh/helm/v4/pkg/chart/v2/util"

	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// TaskName identifies chart rendering in a sandbox.Pool.
const TaskName = "Helm"

var task = sandbox.Task[Request, engineOutput]{
	Name: TaskName, Func: runEngine, Storable: func(out *engineOutput) bool { return out.Storable },
}

func init() { task.ServeIfChild() }

type engineOutput struct {
	Templates []renderedTemplate
	Missing   []Dependency
	Failure   *TemplateError // if set, Templates is incomplete
	Facts     ChartFacts
	Storable  bool // it contains neither the release's values nor those of a Secret

	SchemaErrors int
}

type renderedTemplate struct {
	Name string // as in Chart.Files
	Docs []source.Document
}

// Chart annotations that survive Helm's copying and renaming of aliased dependencies.
const (
	nameAnnotation       = "mesh-audit/name"
	repositoryAnnotation = "mesh-audit/missing-repository"
	versionAnnotation    = "mesh-audit/missing-version"
)

// runEngine runs in the child process.
func runEngine(r *Request) (out engineOutput, err error) {
	chart, err := r.Chart.parse()
	if err != nil {
		return out, err
	}
	if files, size := measure(chart); files > maxChartFiles || size > maxChartBytes {
		return out, errTooLarge
	}
	values, err := r.Values.withParameters()
	if err != nil {
		return out, err
	}
	if r.IgnoreDefaults {
		chart.Values = map[string]any{}
	}
	for _, d := range chart.Metadata.Dependencies {
		d.Version = cmp.Or(r.Chart.Locked[d.Name], d.Version)
	}
	addEmptyDependencies(chart)
	if err := chartutil.ProcessDependencies(chart, values); err != nil {
		return out, err
	}
	capabilities, err := r.capabilities()
	if err != nil {
		return out, err
	}
	options := common.ReleaseOptions{Name: r.Name, Namespace: r.Namespace, Revision: 1, IsInstall: true}
	if r.IsUpgrade {
		options.Revision, options.IsInstall, options.IsUpgrade = 2, false, true
	}
	out.Facts.add(chart, capabilities.APIVersions)
	const skipSchemaValidation = true // validation resolves $ref over HTTP and from local files
	top, err := commonutil.ToRenderValuesWithSchemaValidation(chart, values, options, capabilities, skipSchemaValidation)
	if err != nil {
		return out, err
	}
	coalesced, _ := top["Values"].(common.Values)
	if r.ChecksSchema {
		out.SchemaErrors = schemaErrors(chart, coalesced)
	}
	names := map[string]string{}
	out.inspect(chart, "", coalesced, names)
	texts, failure := renderTemplates(chart, top, nil)
	if failure != nil {
		var invalid []string
		assumed := false
		if len(out.Missing) > 0 || r.ValuesIncomplete {
			texts, err = renderTemplates(chart, top, withoutChecks)
			if assumed = err == nil; !assumed {
				texts, invalid = renderSeparately(chart, top)
			}
		}
		message := strings.Join(strings.Fields(failure.Error()), " ")
		out.Failure = &TemplateError{Message: message, Assumed: assumed, Skipped: skippedTemplates(chart, texts), Values: coalesced}
		for _, name := range invalid {
			out.Failure.Invalid = append(out.Failure.Invalid, names[name])
		}
	}
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		if !r.IsPatched {
			texts[name] = string(source.DropSchemas([]byte(texts[name])))
		}
		if !strings.HasSuffix(name, "NOTES.txt") {
			out.Templates = append(out.Templates, renderedTemplate{names[name], createdDocuments(texts[name])})
		}
	}
	out.Storable = !r.KeepsSecrets && removeSecretValues(out.Templates) && out.Failure == nil && len(out.Missing) == 0
	return out, nil
}

// splitOutputs remembers recent outputs, because most templates render the same text with other values.
// A child process serves one request at a time.
var splitOutputs struct {
	docs  map[string][]source.Document
	bytes int
}

const maxRememberedBytes = 8 << 20

// createdDocuments returns a template's resources, except for unused hooks.
func createdDocuments(output string) []source.Document {
	known := &splitOutputs
	if known.docs == nil || known.bytes > maxRememberedBytes {
		known.docs, known.bytes = map[string][]source.Document{}, 0
	}
	if _, found := known.docs[output]; !found {
		known.docs[output], known.bytes = slices.DeleteFunc(splitOutput(output), IsUnusedHook), known.bytes+len(output)
	}
	return slices.Clone(known.docs[output])
}

func skippedTemplates(chart *chartv2.Chart, rendered map[string]string) (texts []string) {
	for _, template := range chart.Templates {
		if _, ok := rendered[path.Join(chart.ChartFullPath(), template.Name)]; !ok && path.Base(template.Name) != "NOTES.txt" {
			texts = append(texts, string(template.Data))
		}
	}
	for _, subchart := range chart.Dependencies() {
		texts = append(texts, skippedTemplates(subchart, rendered)...)
	}
	slices.Sort(texts)
	return texts
}

func (c *Chart) parse() (*chartv2.Chart, error) {
	if len(c.Files) == 0 {
		return loader.LoadArchive(bytes.NewReader(c.Archive))
	}
	var files []*archive.BufferedFile
	for _, name := range slices.Sorted(maps.Keys(c.Files)) {
		files = append(files, &archive.BufferedFile{Name: name, Data: c.Files[name]})
	}
	return loader.LoadFiles(files)
}

// measure includes the content of nested archives, which Helm limits only one by one.
func measure(chart *chartv2.Chart) (files, size int) {
	for _, file := range chart.Raw {
		if !strings.HasPrefix(file.Name, "charts/") {
			files, size = files+1, size+len(file.Data)
		}
	}
	for _, subchart := range chart.Dependencies() {
		moreFiles, moreSize := measure(subchart)
		files, size = files+moreFiles, size+moreSize
	}
	return files, size
}

// addEmptyDependencies adds an empty chart for each missing dependency, so that Helm evaluates its condition and values.
func addEmptyDependencies(chart *chartv2.Chart) {
	var present []*chartv2.Chart
	for _, subchart := range chart.Dependencies() {
		declared := func(d *chartv2.Dependency) bool { return d.Name == subchart.Name() }
		current := func(d *chartv2.Dependency) bool { return provides(subchart, d) }
		if slices.ContainsFunc(chart.Metadata.Dependencies, declared) && !slices.ContainsFunc(chart.Metadata.Dependencies, current) {
			continue // left over from another version
		}
		if subchart.Metadata.Annotations == nil {
			subchart.Metadata.Annotations = map[string]string{}
		}
		subchart.Metadata.Annotations[nameAnnotation] = subchart.Name()
		addEmptyDependencies(subchart)
		present = append(present, subchart)
	}
	chart.SetDependencies(present...)
	for _, d := range chart.Metadata.Dependencies {
		if slices.ContainsFunc(present, func(subchart *chartv2.Chart) bool { return provides(subchart, d) }) {
			continue
		}
		annotations := map[string]string{nameAnnotation: d.Name, repositoryAnnotation: d.Repository, versionAnnotation: lockedVersion(chart, d)}
		d.Name, d.Alias, d.Version, d.ImportValues = cmp.Or(d.Alias, d.Name), "", "0.0.0", nil
		chart.AddDependency(&chartv2.Chart{
			Metadata: &chartv2.Metadata{APIVersion: chartv2.APIVersionV2, Name: d.Name, Version: d.Version, Annotations: annotations},
			Values:   map[string]any{},
		})
	}
}

func provides(subchart *chartv2.Chart, d *chartv2.Dependency) bool {
	local := d.Repository == "" || strings.HasPrefix(d.Repository, "file://")
	return subchart.Name() == d.Name && (local || satisfies(subchart.Metadata.Version, d.Version))
}

func lockedVersion(chart *chartv2.Chart, d *chartv2.Dependency) string {
	if chart.Lock != nil {
		for _, locked := range chart.Lock.Dependencies {
			if locked.Name == d.Name && satisfies(locked.Version, d.Version) {
				return locked.Version
			}
		}
	}
	return d.Version
}

// inspect lists the enabled dependencies that are missing, and maps Helm's template names to names in Chart.Files.
func (out *engineOutput) inspect(chart *chartv2.Chart, prefix string, values common.Values, names map[string]string) {
	for _, template := range chart.Templates {
		names[path.Join(chart.ChartFullPath(), template.Name)] = prefix + template.Name
	}
	for _, subchart := range chart.Dependencies() {
		annotations := subchart.Metadata.Annotations
		own, _ := values.Table(subchart.Name()) // empty if the dependency has no values
		if repository, missing := annotations[repositoryAnnotation]; missing {
			ref := Reference{Name: annotations[nameAnnotation], Version: annotations[versionAnnotation], Repository: repository}
			out.Missing = append(out.Missing, Dependency{Reference: ref, Alias: subchart.Name(), Values: own})
		}
		out.inspect(subchart, prefix+"charts/"+annotations[nameAnnotation]+"/", own, names)
	}
}
