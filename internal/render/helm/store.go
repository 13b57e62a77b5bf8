package helm

import (
	"bytes"
	"context"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/Masterminds/semver/v3"

	"github.com/mesh-audit/mesh-audit/internal/render/source"
	"github.com/mesh-audit/mesh-audit/internal/shell"
)

const pullTimeout = 2 * time.Minute

// Store locates the charts of chart repositories.
type Store struct {
	Dirs     []string // directories on disk with NAME-VERSION.tgz archives
	Download bool     // run "helm pull" for missing charts
	WorkTree string   // the checkout, if charts are read from a Git revision

	pulls sync.Map // Reference to func() error
}

var chartName = regexp.MustCompile(`^\w[\w.-]*$`)

// Find returns the archive or directory of a chart. It searches the vendored directories first.
// The path is zero if the chart is not available.
func (s *Store) Find(ctx context.Context, ref Reference, vendored ...source.Path) (source.Path, error) {
	if !chartName.MatchString(ref.Name) {
		return source.Path{}, nil
	}
	for _, dir := range s.Dirs {
		vendored = append(vendored, source.Open(nil, dir).ConfinedOnlyInGit())
	}
	for _, dir := range vendored {
		if found := findIn(dir, ref); !found.IsZero() {
			return found, nil
		}
	}
	if !s.Download || ref.pullArguments() == nil {
		return source.Path{}, nil
	}
	dir, err := s.downloadDir(ref)
	if err == nil && findIn(source.Open(nil, dir), ref).IsZero() {
		once, _ := s.pulls.LoadOrStore(ref, sync.OnceValue(func() error { return pull(ctx, ref, dir) }))
		err = once.(func() error)()
	}
	if err != nil {
		return source.Path{}, fmt.Errorf("cannot download chart %s: %w", ref.Name, err)
	}
	return findIn(source.Open(nil, dir), ref), nil
}

// findIn returns the highest matching archive, or else an unpacked copy of the chart.
func findIn(dir source.Path, ref Reference) (found source.Path) {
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

func (s *Store) downloadDir(ref Reference) (string, error) {
	if len(s.Dirs) > 0 {
		return s.Dirs[0], nil
	}
	cache, err := os.UserCacheDir()
	return filepath.Join(cache, "mesh-audit", "charts", source.Digest(ref.Repository)[:16]), err
}

func pull(ctx context.Context, ref Reference, dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, pullTimeout)
	defer cancel()
	output, err := exec.CommandContext(ctx, "helm", append(ref.pullArguments(), "--destination", dir)...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("helm pull failed (%w) %s", err, bytes.TrimSpace(output))
	}
	return nil
}

// pullArguments is nil unless the repository is an HTTP or OCI URL. Other schemes would run Helm plugins.
func (r Reference) pullArguments() (args []string) {
	address, err := url.Parse(r.Repository)
	if err != nil || !chartName.MatchString(r.Name) {
		return nil
	}
	address.User = nil
	switch address.Scheme {
	case "oci":
		args = []string{"pull", address.JoinPath(r.Name).String()}
	case "http", "https":
		args = []string{"pull", r.Name, "--repo", address.String()}
	default:
		return nil
	}
	if r.Version != "" {
		args = append(args, "--version", r.Version)
	}
	return args
}

// Unavailable explains that a chart is missing and how to supply it.
func (s *Store) Unavailable(ref Reference) string {
	text := fmt.Sprintf("chart %s is not available, so its resources were not analyzed. ", strings.TrimSpace(ref.Name+" "+ref.Version))
	args := ref.pullArguments()
	switch {
	case args == nil:
		return text + "Put the chart's .tgz archive in a directory and specify --chart-dir."
	case len(s.Dirs) > 0:
		return text + "Use --allow-network, or run: helm " + shell.Join(append(args, "--destination", s.Dirs[0])...)
	}
	return text + "Use --allow-network to download the chart. " +
		"Alternatively, download it with the following command and then specify \"--chart-dir .\": helm " + shell.Join(args...)
}
