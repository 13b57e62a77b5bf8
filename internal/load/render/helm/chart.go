// Package helm finds Helm charts and renders them with the Helm SDK, in a sandbox and without cluster access.
package helm

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/ignore"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/lib/background"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/render/download"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// Limits for a chart with its dependencies. Links can make a small repository expand without end.
const (
	maxChartBytes = 100 << 20 // as Helm's limit for an unpacked archive
	maxChartFiles = 20_000
)

var errTooLarge = errors.New("the chart exceeds the limit of 20,000 files or 100 MiB")

// Metadata is the part of Chart.yaml that is needed before rendering.
type Metadata struct {
	Name         string      `json:"name"`
	Version      string      `json:"version"`
	Type         string      `json:"type"`
	Dependencies []Reference `json:"dependencies"`

	stale map[string]string // the locked versions that Chart.yaml no longer allows, by dependency
	// Unlocked are the dependencies that a lock file lacks or contradicts, and that the charts directory does not supply.
	Unlocked []Reference `json:"-"`
}

// Chart is the content of a chart directory or archive.
type Chart struct {
	Files   map[string][]byte
	Archive []byte
	// Locked has the versions from an outdated lock file that replace those in Chart.yaml, by dependency.
	Locked map[string]string `json:",omitempty"`

	Metadata Metadata `json:"-"` // empty for an archive
	// Dirs are the directories of the chart and its local dependencies, by their prefix in Files.
	Dirs map[string]source.Path `json:"-"`
	// Remote are the dependencies that came from a chart repository or from a local copy of one.
	Remote []Found `json:"-"`

	bytes, entries int
	lockWins       bool
}

// SchemaFile is the file with which a chart validates its values. It deploys nothing.
const SchemaFile = "values.schema.json"

// IsChart reports whether a directory contains a chart.
func IsChart(dir source.Path) bool { return dir.Join("Chart.yaml").IsFile() }

// ReadMetadata reads Chart.yaml and the legacy requirements.yaml. Locked versions replace version ranges.
func ReadMetadata(dir source.Path) (Metadata, error) {
	var metadata, lock Metadata
	for _, name := range []string{"Chart.yaml", "requirements.yaml", "requirements.lock", "Chart.lock"} {
		file, into := dir.Join(name), &metadata
		if name != "Chart.yaml" && file.IsMissing() {
			continue
		}
		text, err := file.Read()
		if err != nil {
			return metadata, err
		}
		if path.Ext(name) == ".lock" {
			into = &lock
		}
		if err := yaml.Unmarshal(text, into); err != nil {
			return metadata, fmt.Errorf("%s: %w", file, err)
		}
	}
	metadata.stale = map[string]string{}
	for i, dependency := range metadata.Dependencies {
		isLocked := slices.ContainsFunc(lock.Dependencies, func(locked Reference) bool {
			return locked.Name == dependency.Name && satisfies(locked.Version, dependency.Version)
		})
		if len(lock.Dependencies) > 0 && !isLocked && FindIn(dir.Join("charts"), Reference{Name: dependency.Name}).IsZero() {
			metadata.Unlocked = append(metadata.Unlocked, dependency)
		}
		for _, locked := range lock.Dependencies {
			if locked.Name != dependency.Name {
				continue
			}
			if satisfies(locked.Version, dependency.Version) {
				metadata.Dependencies[i].Version = locked.Version
				delete(metadata.stale, locked.Name)
				break
			}
			metadata.stale[locked.Name] = locked.Version
		}
	}
	return metadata, nil
}

// LockedVersion returns the version that a lock file selects from a range, or the range if it selects none.
func LockedVersion(lockFile []byte, chart, versions string) string {
	var lock Metadata
	_ = yaml.Unmarshal(lockFile, &lock) // an invalid file selects nothing
	for _, locked := range lock.Dependencies {
		if locked.Name == chart && satisfies(locked.Version, versions) {
			return locked.Version
		}
	}
	return versions
}

// Load reads a chart directory or archive, with the dependencies that are available.
// With lockWins, an outdated lock file takes precedence over Chart.yaml, as in Flux.
func (s *Store) Load(ctx context.Context, at source.Path, lockWins bool) (*Chart, error) {
	chart := &Chart{Files: map[string][]byte{}, Dirs: map[string]source.Path{}, Locked: map[string]string{}, lockWins: lockWins}
	var err error
	if at.IsFile() {
		chart.Archive, err = at.ReadRaw(userfile.Config)
	} else {
		err = s.addChart(ctx, chart, "", at)
	}
	return chart, err
}

// DropUnusedFiles removes data files, such as other environments' values, if no template can read them.
// Editing them then does not count as a change of the release. Values can contain templates, too.
func (c *Chart) DropUnusedFiles(values *Values) {
	const accessor = "Files"
	if c == nil || strings.Contains(fmt.Sprint(values.Merged, values.Parameters), accessor) {
		return
	}
	for name, data := range c.Files {
		if loadedByHelm.MatchString(name) && (path.Ext(name) == ".tgz" || bytes.Contains(data, []byte(accessor))) {
			return
		}
	}
	maps.DeleteFunc(c.Files, func(name string, _ []byte) bool { return !loadedByHelm.MatchString(name) })
}

// DropFailedTemplates removes the templates that Helm's error names, if mayDrop accepts their paths. It reports whether it removed any.
func (c *Chart) DropFailedTemplates(failure *TemplateError, mayDrop func(file string) bool) bool {
	before := len(c.Files)
	maps.DeleteFunc(c.Files, func(name string, data []byte) bool {
		if data == nil || strings.HasPrefix(path.Base(name), "_") { // other templates need the helpers
			return false
		}
		file := c.file(name).String()
		return (slices.Contains(failure.Invalid, file) || strings.Contains(failure.Message, name+":")) && mayDrop(file)
	})
	return len(c.Files) < before
}

var loadedByHelm = regexp.MustCompile(`^(templates/|charts/|(Chart|values|requirements)\.(yaml|lock)$)`)

func (s *Store) addChart(ctx context.Context, chart *Chart, prefix string, dir source.Path) error {
	for outerPrefix, outer := range chart.Dirs {
		if strings.HasPrefix(prefix, outerPrefix) && outer.Key() == dir.Key() {
			return fmt.Errorf("%s: the chart's dependencies form a cycle", dir.Join("Chart.yaml"))
		}
	}
	chart.Dirs[prefix] = dir
	metadata, err := ReadMetadata(dir)
	if err != nil {
		return err
	}
	if prefix == "" {
		for i, d := range metadata.Dependencies {
			if _, err := d.URL(); err == nil && chart.lockWins && metadata.stale[d.Name] != "" && FindIn(dir.Join("charts"), d).IsZero() {
				metadata.Dependencies[i].Version, chart.Locked[d.Name] = metadata.stale[d.Name], metadata.stale[d.Name]
			}
		}
		chart.Metadata = metadata
	}
	rules := ignore.Empty()
	if file := dir.Join(ignore.HelmIgnore); file.IsFile() {
		text, err := file.Read()
		if err != nil {
			return err
		}
		if rules, err = ignore.Parse(bytes.NewReader(text)); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
	}
	rules.AddDefaults()
	if err := s.addFiles(ctx, chart, prefix, dir, rules); err != nil {
		return err
	}
	found := make([]Found, len(metadata.Dependencies))
	var searches background.Group
	searches.SetLimit(download.MaxParallel)
	for i, dependency := range metadata.Dependencies {
		if chart.Files[prefix+"charts/"+dependency.Name+"/Chart.yaml"] == nil {
			searches.Go(func() { found[i] = s.findDependency(ctx, dir, dependency) })
		}
	}
	searches.Wait()
	for i, dependency := range metadata.Dependencies {
		if err := s.addDependency(ctx, chart, prefix, dependency, found[i]); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) addFiles(ctx context.Context, chart *Chart, prefix string, dir source.Path, rules *ignore.Rules) error {
	entries, err := dir.List()
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if chart.entries++; chart.entries > maxChartFiles || chart.bytes > maxChartBytes {
			return fmt.Errorf("%s: %w", chart.Dirs[""], errTooLarge)
		}
		file := dir.Join(entry.Name())
		name := file.From(chart.Dirs[prefix])
		info, err := entry.Info()
		switch {
		case err != nil, entry.Name() == ".git", rules.Ignore(name, info):
		case entry.Type().IsRegular() || !file.IsDir():
			err = chart.addFile(prefix+name, file)
		case path.Dir(name) == "charts" && IsChart(file):
			err = s.addChart(ctx, chart, prefix+name+"/", file.Resolved())
		default:
			err = s.addFiles(ctx, chart, prefix, file, rules)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// parsedByHelm matches the files of a chart or subchart that Helm itself parses.
var parsedByHelm = regexp.MustCompile(`^(charts/[^/]+/)*((templates|crds)/|(Chart|values|requirements)\.yaml$|values\.schema\.json$)`)

// addFile keeps the line endings of a data file, because they become part of the values that templates read from it.
func (c *Chart) addFile(name string, file source.Path) (err error) {
	isText := slices.Contains([]string{".yaml", ".yml", ".tpl", ".json", ".txt"}, path.Ext(name))
	if isText && parsedByHelm.MatchString(name) {
		c.Files[name], err = file.Read()
	} else {
		c.Files[name], err = file.ReadRaw(userfile.Config)
		c.Files[name] = bytes.TrimPrefix(c.Files[name], []byte("\uFEFF")) // as Helm's directory loader does
	}
	c.bytes += len(c.Files[name])
	return err
}

// findDependency prefers the charts directory, as Flux and Argo CD do.
func (s *Store) findDependency(ctx context.Context, dir source.Path, dependency Reference) Found {
	s.Hosts.Use(dependency.Repository)
	dirs := []source.Path{dir.Join("charts")}
	if s.WorkTree != "" { // Git usually ignores the archives that "helm dependency build" downloads
		dirs = append(dirs, s.onDisk(s.WorkTree).Join(dirs[0].From(dir.Root())))
	}
	if vendored := FindIn(dirs[0], dependency); !vendored.IsZero() {
		return Found{Path: vendored}
	}
	return s.Find(ctx, dependency, dirs[1:]...)
}

// addDependency does what "helm dependency build" would do. Rendering reports the dependencies that remain missing.
func (s *Store) addDependency(ctx context.Context, chart *Chart, prefix string, dependency Reference, found Found) error {
	dir, vendored := chart.Dirs[prefix], prefix+"charts/"+dependency.Name
	if chart.Files[vendored+"/Chart.yaml"] != nil {
		return nil
	}
	if relative, ok := strings.CutPrefix(dependency.Repository, "file://"); ok && !dir.Join(relative).IsMissing() {
		if dir.Join(relative).Dir().Key() == dir.Join("charts").Key() {
			return nil
		}
		// A packaged copy might be older than the directory, and would hide changes to it.
		maps.DeleteFunc(chart.Files, func(name string, _ []byte) bool { return archiveVersion(name, vendored) != nil })
		return s.addChart(ctx, chart, vendored+"/", dir.Join(relative))
	}
	if found.Path.IsZero() {
		return nil
	}
	if found.Name != "" {
		chart.Remote = append(chart.Remote, found)
	}
	if found.Path.IsDir() {
		return s.addChart(ctx, chart, vendored+"/", found.Path)
	}
	return chart.addFile(prefix+"charts/"+found.Path.Base(), found.Path)
}

// file returns the repository file for a name in Files. It is zero if the file is in an archive.
func (c *Chart) file(name string) source.Path {
	if c.Files[name] == nil {
		return source.Path{}
	}
	longest := ""
	for prefix := range c.Dirs {
		if strings.HasPrefix(name, prefix) && len(prefix) > len(longest) {
			longest = prefix
		}
	}
	return c.Dirs[longest].Join(name[len(longest):])
}
