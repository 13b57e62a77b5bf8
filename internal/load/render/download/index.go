package download

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	yaml "go.yaml.in/yaml/v3"

	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
)

// index is the index.yaml file of an HTTP repository.
type index struct {
	text     []byte
	servedBy *url.URL // after redirects
	whole    once[struct{}, map[string][]indexEntry]
}

type indexEntry struct {
	Version, Digest, Created string
	URLs                     []string
}

// errInvalidIndex can be temporary: servers and proxies send maintenance pages with status 200.
var errInvalidIndex = errors.New("index.yaml is not a valid chart repository index")

func parseIndex(text []byte) (map[string][]indexEntry, error) {
	var file struct{ Entries map[string][]indexEntry }
	// The YAML parser rejects the surrogate pairs of JSON.
	if json.Unmarshal(text, &file) != nil && yaml.Unmarshal(text, &file) != nil || file.Entries == nil {
		return nil, errInvalidIndex
	}
	return file.Entries, nil
}

var chartKey = regexp.MustCompile(`^["']?([\w./-]+)["']?:(\s|$)`)

// section returns the lines of one chart, which are empty if the index lacks it. It fails unless the index is in YAML's block style.
func (x *index) section(name string) (text []byte, ok bool) {
	started, selected, keyIndent := false, false, 0
	for line := range bytes.Lines(x.text) {
		content, indent := bytes.TrimSpace(line), len(line)-len(bytes.TrimLeft(line, " "))
		switch {
		case len(content) == 0 || content[0] == '#':
		case !started:
			started = indent == 0 && string(content) == "entries:"
		case indent == 0:
			return text, keyIndent > 0
		case keyIndent == 0 || indent <= keyIndent && content[0] != '-':
			key := chartKey.FindSubmatch(content)
			if key == nil || selected {
				return text, key != nil
			}
			selected, keyIndent = string(key[1]) == name, indent
		}
		if selected {
			text = append(text, line...)
		}
	}
	return text, keyIndent > 0
}

// versions returns the entries of a chart. A public index can have tens of megabytes, so if possible, only the chart's lines are parsed.
func (x *index) versions(name string) ([]indexEntry, error) {
	if section, ok := x.section(name); ok {
		if entries, err := parseIndex(append([]byte("entries:\n"), section...)); err == nil || len(section) == 0 {
			return entries[name], nil
		}
	}
	entries, err := x.whole.get(struct{}{}, func() (map[string][]indexEntry, error) { return parseIndex(x.text) })
	return slices.Clone(entries[name]), err
}

// lookUp returns the entry that a reference selects.
func (x *index) lookUp(ref Reference) (indexEntry, error) {
	entries, err := x.versions(ref.Name)
	if err != nil {
		return indexEntry{}, err
	}
	if entries = slices.DeleteFunc(entries, func(e indexEntry) bool { return len(e.URLs) == 0 }); len(entries) == 0 {
		return indexEntry{}, errors.New("the repository has no chart with this name")
	}
	// Flux prefers the newest of the versions that differ only in their build metadata.
	slices.SortStableFunc(entries, func(a, b indexEntry) int { return strings.Compare(b.Created, a.Created) })
	var versions []string
	for _, entry := range entries {
		versions = append(versions, entry.Version)
	}
	i, err := selectVersion(versions, ref.Selector())
	if err != nil {
		return indexEntry{}, err
	}
	return entries[i], nil
}

func (c *Client) fromIndex(ctx context.Context, ref Reference, repository *url.URL) (Archive, error) {
	login, err := c.userConfig().repositoryLogin(repository)
	if err != nil {
		return Archive{}, err
	}
	x, err := c.indexes.get(repository.String(), func() (*index, error) {
		client := c.network.client(repository, repository, login)
		text, servedBy, err := get(ctx, client, repository.JoinPath("index.yaml"), maxIndexBytes)
		if err == nil {
			text, err = userfile.Decode(text)
		}
		return &index{text: text, servedBy: servedBy}, err
	})
	if err != nil {
		return Archive{}, login.explain(err)
	}
	entry, err := x.lookUp(ref)
	if err != nil {
		return Archive{}, err
	}
	if !ref.IsExact() {
		ref.Version = entry.Version
	}
	want := strings.ToLower(strings.TrimPrefix(entry.Digest, "sha256:"))
	if archive, ok := c.cached(ref); ok && archive.sha256 == want {
		return archive, nil
	}
	location, err := repository.JoinPath("/").Parse(entry.URLs[0])
	if err != nil {
		return Archive{}, errors.New("index.yaml has an invalid URL for the chart")
	}
	if location.User = nil; location.RawQuery == "" && location.Host == repository.Host {
		location.RawQuery = repository.RawQuery // can be an access token
	}
	login.passToArchives = login.passToArchives && (location.Scheme == "https" || location.Scheme == repository.Scheme)
	client := c.network.client(repository, x.servedBy, login)
	if location.Scheme == "oci" {
		return c.fromListedRegistry(ctx, client, ref, location, entry.Version)
	}
	data, _, err := get(ctx, client, location, maxArchiveBytes)
	if err != nil {
		return Archive{}, login.explain(err)
	}
	if len(want) == len(checksum(nil)) && want != checksum(data) {
		return Archive{}, errors.New("the archive does not match the digest in index.yaml")
	}
	return c.store(ref, data)
}

// fromURL downloads an archive that a release names directly.
func (c *Client) fromURL(ctx context.Context, ref Reference, dir *url.URL) (Archive, error) {
	login, err := c.userConfig().repositoryLogin(dir)
	if err != nil {
		return Archive{}, err
	}
	data, _, err := get(ctx, c.network.client(dir, dir, login), dir.JoinPath(ref.File), maxArchiveBytes)
	if err != nil {
		return Archive{}, login.explain(err)
	}
	return c.store(ref, data)
}

// statusError is an HTTP response other than 200.
type statusError struct {
	host string
	code int
}

func (e *statusError) Error() string {
	return fmt.Sprintf("%s returned %d %s", e.host, e.code, http.StatusText(e.code))
}

func get(ctx context.Context, client *http.Client, address *url.URL, limit int64) (data []byte, servedBy *url.URL, err error) {
	data, err = readBody(limit, func() (io.ReadCloser, error) {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, address.String(), nil)
		if err != nil {
			return nil, err
		}
		if strings.HasSuffix(address.Path, ".tgz") { // some servers declare an archive as a gzip-encoded tar file
			request.Header.Set("Accept-Encoding", "identity")
		}
		response, err := client.Do(request)
		if err != nil {
			return nil, err
		}
		switch servedBy = response.Request.URL; {
		case response.StatusCode != http.StatusOK:
			err = &statusError{servedBy.Host, response.StatusCode}
		case response.ContentLength > limit:
			err = tooLarge(limit)
		default:
			return response.Body, nil
		}
		_ = response.Body.Close() // not read
		return nil, err
	})
	return data, servedBy, err
}
