package helm

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/Masterminds/semver/v3"

	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/render/download"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
)

// Reference names a chart in a chart repository.
type Reference = download.Reference

// Store locates the charts of chart repositories, for one revision.
type Store struct {
	Dirs      []string         // directories on disk with NAME-VERSION.tgz archives
	Tree      fs.FS            // the Git revision, or nil
	WorkTree  string           // the checkout of Tree
	Downloads *download.Client // nil means that nothing is downloaded
	Hosts     *download.Hosts
	Ignored   *source.Ignored
	Base      *Store // of the earlier revision in a comparison

	searched sync.Map // Reference to the error of its download, or nil
}

// Found is the result of a search for a chart.
type Found struct {
	Reference
	Path     source.Path // an archive or directory; zero if the chart is not available
	Resolved string      // the chart's version, if it is known
	// IsCopy reports a local file that was selected by its name. It might differ from what the repository publishes.
	IsCopy bool
	// IsSupplied reports a file that can replace a download: a copy in one of Store.Dirs, or a cached archive during an outage.
	IsSupplied bool
}

var chartName = regexp.MustCompile(`^\w[\w.-]*$`)

func (s *Store) onDisk(dir string) source.Path { return source.Open(nil, dir).Without(s.Ignored) }

// FindCopy searches the directories, and then the store's own directories.
func (s *Store) FindCopy(ctx context.Context, ref Reference, dirs ...source.Path) Found {
	ref = s.normalize(ref)
	s.Hosts.Use(ref.Repository)
	local := Found{Reference: ref, IsCopy: true}
	for _, dir := range s.Dirs {
		dirs = append(dirs, s.onDisk(dir).ConfinedOnlyInGit())
	}
	for i := 0; i < len(dirs) && local.Path.IsZero(); i++ {
		local.IsSupplied = i >= len(dirs)-len(s.Dirs)
		if local.Path = FindIn(dirs[i], ref); s.isFromChange(ctx, local.Path) {
			local.Path = FindIn(source.Open(s.Tree, dirs[i].From(source.Open(nil, s.WorkTree))), ref)
		}
	}
	if version := archiveVersion(local.Path.Base(), ref.Name); version != nil {
		local.Resolved = version.Original()
	}
	return local
}

// Find downloads a chart. It returns a copy only if that is not allowed or fails, because a name does not prove what a file contains.
func (s *Store) Find(ctx context.Context, ref Reference, dirs ...source.Path) Found {
	local := s.FindCopy(ctx, ref, dirs...)
	ref = local.Reference
	s.searched.LoadOrStore(ref, nil)
	_, err := ref.URL()
	if err != nil || s.Downloads == nil {
		return local
	}
	var archive download.Archive
	if err = s.Hosts.Check(ref.Repository); err == nil {
		var unconfirmed error
		if s.IsNew(ref) {
			_, unconfirmed = s.Downloads.Refresh(ctx, ref)
		}
		if archive, err = s.Downloads.Get(ctx, ref); err == nil && unconfirmed != nil {
			// The cache bridges an outage, but cannot show that a withdrawn version can be installed.
			local = Found{Reference: ref, Path: source.Open(nil, archive.File), Resolved: archive.Version}
			local.IsSupplied, err = download.IsTemporary(unconfirmed), unconfirmed
		}
	}
	if err == nil {
		err = s.export(ref, archive)
	}
	if err != nil {
		s.searched.Store(ref, err)
		return local
	}
	return Found{Reference: ref, Path: source.Open(nil, archive.File), Resolved: archive.Version}
}

// isFromChange reports a file in the checkout that the change under review could have supplied.
// A base revision whose hosts are trusted must use its own version, because a chart can refer to other charts.
func (s *Store) isFromChange(ctx context.Context, file source.Path) bool {
	if file.IsZero() || s.Hosts == nil || !s.Hosts.Trusted || s.Tree == nil || s.WorkTree == "" {
		return false
	}
	file = file.Resolved()
	if !source.Open(nil, s.WorkTree).Contains(file) || file.InTree() {
		return false
	}
	list := exec.CommandContext(ctx, "git", "-C", s.WorkTree, "--literal-pathspecs", "ls-files", "--recurse-submodules", "--", file.Key())
	tracked, err := list.Output()
	return err != nil || len(tracked) > 0
}

// normalize also resolves a repository that a dependency specifies as @NAME or alias:NAME.
func (s *Store) normalize(ref Reference) Reference {
	if name := strings.TrimPrefix(strings.TrimPrefix(ref.Repository, "@"), "alias:"); name != ref.Repository && s.Downloads != nil {
		if address := s.Downloads.RepositoryNamed(name); address != "" {
			ref.Repository = address
		}
	}
	return ref.Normalized()
}

// IsNew reports a reference that the base revision of a comparison does not have.
func (s *Store) IsNew(ref Reference) bool {
	if s.Base == nil {
		return false
	}
	_, known := s.Base.searched.Load(ref)
	return !known
}

func isDamaged(archive source.Path) bool {
	if !archive.IsFile() {
		return false
	}
	data, err := archive.ReadRaw(userfile.Config)
	if err == nil {
		_, err = download.Verify(data)
	}
	return err != nil
}

// export copies a download to the first directory, for later runs without a network. It replaces only a damaged file.
func (s *Store) export(ref Reference, archive download.Archive) error {
	name := ref.Name + "-" + archive.Version + ".tgz"
	if len(s.Dirs) == 0 || !chartName.MatchString(ref.Name) || archiveVersion(name, ref.Name) == nil {
		return nil
	}
	name = slashpath.Join(s.Dirs[0], name)
	existing := FindIn(source.Open(nil, s.Dirs[0]).ConfinedOnlyInGit(), Reference{Name: ref.Name, Version: archive.Version})
	if !existing.IsZero() && !isDamaged(existing) {
		return nil
	}
	data, err := os.ReadFile(archive.File)
	if err = errors.Join(err, os.MkdirAll(s.Dirs[0], 0o755)); err != nil {
		return err
	}
	return userfile.WriteBytes(name, data, 0o644)
}

// FindIn returns the highest matching archive, or else an unpacked copy of the chart.
func FindIn(dir source.Path, ref Reference) (found source.Path) {
	if !chartName.MatchString(ref.Name) {
		return found
	}
	entries, _ := dir.List() // a missing directory has no charts
	var highest *semver.Version
	for _, entry := range entries {
		version := archiveVersion(entry.Name(), ref.Name)
		if version != nil && satisfies(version.Original(), ref.Version) && (highest == nil || version.GreaterThan(highest)) {
			highest, found = version, dir.Join(entry.Name())
		}
	}
	if highest != nil || len(entries) == 0 {
		return found
	}
	for _, unpacked := range []source.Path{dir.Join(ref.Name), dir.Join(ref.Name + "-" + ref.Version + "/" + ref.Name)} {
		metadata, err := ReadMetadata(unpacked)
		wrapsChart := slices.ContainsFunc(metadata.Dependencies, func(d Reference) bool { return d.Name == ref.Name })
		if err == nil && metadata.Name == ref.Name && satisfies(metadata.Version, ref.Version) && !wrapsChart {
			return unpacked
		}
	}
	return source.Path{}
}

// archiveVersion returns the version of a file named CHART-VERSION.tgz, or nil for any other file.
func archiveVersion(file, chart string) *semver.Version {
	rest, hasName := strings.CutPrefix(file, chart+"-")
	rest, hasExtension := strings.CutSuffix(rest, ".tgz")
	if !hasName || !hasExtension {
		return nil
	}
	version, _ := semver.NewVersion(rest) // nil if it is not a version
	return version
}

func satisfies(version, constraint string) bool {
	if constraint == "" || constraint == version {
		return true
	}
	parsed, versionErr := semver.NewVersion(version)
	allowed, constraintErr := semver.NewConstraint(constraint)
	return versionErr == nil && constraintErr == nil && allowed.Check(parsed)
}

// Failure returns why the download of a chart failed. It is nil if no download was attempted.
func (s *Store) Failure(ref Reference) error {
	result, _ := s.searched.Load(s.normalize(ref))
	err, _ := result.(error)
	return err
}

// HasAddress reports whether the input shows where to download a chart.
func (s *Store) HasAddress(ref Reference) bool {
	ref = s.normalize(ref)
	_, err := ref.URL()
	return err == nil
}

// Unavailable explains that a chart is missing and how to supply it.
func (s *Store) Unavailable(ref Reference) string {
	ref = s.normalize(ref)
	chart := strings.TrimSpace(ref.Name + " " + ref.Version)
	text := fmt.Sprintf("chart %s is not available, so its resources were not analyzed. ", chart)
	address, err := ref.URL()
	if err != nil {
		return text + "Put the chart's .tgz archive in a directory and specify --chart-dir."
	}
	if s.Failure(ref) != nil {
		return text + "Its download failed."
	}
	if location := "://" + address.Host + address.Path; credential.MaskURLs(location) != location { // a masked command would not run
		return text + "Use --allow-network, or put the chart's .tgz archive in a directory and specify --chart-dir."
	}
	args := []string{"pull", ref.Name, "--repo", address.String()}
	if address.Scheme == "oci" {
		args = []string{"pull", address.JoinPath(ref.Name).String()}
	}
	if ref.Digest != "" {
		args[1] += "@" + ref.Digest
	} else if ref.Version != "" {
		args = append(args, "--version", ref.Version)
	}
	if ref.File != "" {
		args = []string{"pull", address.JoinPath(ref.File).String()}
	}
	if len(s.Dirs) > 0 {
		return text + "Use --allow-network, or run: helm " + shell.Join(append(args, "--destination", s.Dirs[0])...)
	}
	return text + "Use --allow-network to download the chart. " +
		"Alternatively, download it with the following command and then specify \"--chart-dir .\": helm " + shell.Join(args...)
}
