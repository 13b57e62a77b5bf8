package download

import (
	"errors"
	"fmt"
	"net/url"
	"path"
	"regexp"
	"strings"

	"github.com/Masterminds/semver/v3"
)

// Reference names a chart in a chart repository.
type Reference struct {
	Name       string `json:"name"`
	Version    string `json:"version"`    // a version or a range; empty means the latest
	Repository string `json:"repository"` // an HTTP or OCI URL, without the chart name

	// The following fields apply only to OCI repositories.
	Digest    string `json:"ociDigest,omitempty"`    // of the manifest; takes precedence over Version
	IsTag     bool   `json:"ociIsTag,omitempty"`     // Version is a tag, even if it looks like a range; empty means "latest"
	TagFilter string `json:"ociTagFilter,omitempty"` // a regular expression for the tags that a range considers
	PlainHTTP bool   `json:"ociPlainHTTP,omitempty"` // the registry might not support TLS
	// Layer is the media type of the chart's layer. Empty means Helm's type.
	Layer string `json:"-"`

	// File is the name of an archive directly below Repository, which then needs no index.
	File string `json:"archiveFile,omitempty"`
}

// FirstLayer is the value of Reference.Layer that falls back to the first layer, as Flux does without a layerSelector.
const FirstLayer = "*"

var archiveName = regexp.MustCompile(`^(.+?)(?:-(v?\d+\.\d+\.\d+.*))?\.(?:tgz|tar\.gz)$`)

// Normalized moves a digest or tag out of the name or version, and the directories of an OCI chart's name into the repository.
// For the URL of an archive, it takes the name and version from the file name.
func (r Reference) Normalized() Reference {
	if parts := archiveName.FindStringSubmatch(r.Name); parts != nil && r.File == "" && strings.HasPrefix(r.Repository, "http") {
		r.File, r.Name, r.Version = parts[0], parts[1], parts[2]
	}
	if !strings.HasPrefix(r.Repository, "oci://") {
		return r
	}
	if strings.HasPrefix(r.Version, "sha256:") {
		r.Version = "@" + r.Version
	}
	for _, field := range []*string{&r.Name, &r.Version} {
		if rest, digest, ok := strings.Cut(*field, "@"); ok {
			*field, r.Digest = rest, digest
		}
	}
	if name, tag, ok := strings.Cut(r.Name, ":"); ok {
		r.Name, r.Version, r.IsTag = name, strings.ReplaceAll(tag, "_", "+"), true
	}
	if dir, name := path.Split(r.Name); dir != "" {
		r.Repository, r.Name = strings.TrimSuffix(r.Repository, "/")+"/"+strings.Trim(dir, "/"), name
	}
	return r
}

// IsExact reports whether the name and version identify the archive.
func (r Reference) IsExact() bool { return r.Digest == "" && parseVersion(r.Version) != nil }

// Selector describes how the reference selects a version.
func (r Reference) Selector() string {
	switch {
	case r.Digest != "":
		return r.Digest
	case r.Version == "" && r.IsTag:
		return "latest"
	case r.Version == "":
		return "*"
	}
	return r.Version
}

var (
	chartName      = regexp.MustCompile(`^\w[\w.-]*(/\w[\w.-]*)*$`)
	errUnsupported = errors.New("only HTTP and OCI chart repositories are supported")
)

// URL returns the address of the repository, without credentials. It fails for a scheme that needs a Helm plugin.
func (r Reference) URL() (*url.URL, error) {
	address, err := url.Parse(r.Repository)
	if err != nil || address.Hostname() == "" || !chartName.MatchString(r.Name) ||
		address.Scheme != "oci" && address.Scheme != "http" && address.Scheme != "https" {
		return nil, errUnsupported
	}
	if address.User = nil; Host(address.String()) != Host(r.Repository) { // Hosts must check the host that is contacted
		return nil, errUnsupported
	}
	return address, nil
}

// parseVersion returns nil unless the text has a major, minor and patch version. Shorter forms, such as 1.2, are ranges.
func parseVersion(text string) *semver.Version {
	if core, _, _ := strings.Cut(text, "-"); strings.Count(core, ".") < 2 {
		return nil
	}
	version, _ := semver.NewVersion(text) // nil if it is not a version
	return version
}

// selectVersion returns the index of the version that Flux, Argo CD and Helm select: an exact match, or else the
// highest version in the range. Only a range that names a prerelease matches prereleases. Of equal versions, the first wins.
func selectVersion(published []string, wanted string) (int, error) {
	for i, text := range published {
		if text == wanted {
			return i, nil
		}
	}
	allowed, err := semver.NewConstraint(wanted)
	best := -1
	var highest *semver.Version
	for i, text := range published {
		if v := parseVersion(text); err == nil && v != nil && allowed.Check(v) && (highest == nil || v.GreaterThan(highest)) {
			best, highest = i, v
		}
	}
	if best < 0 {
		return best, fmt.Errorf("no published version matches %q", wanted)
	}
	return best, nil
}
