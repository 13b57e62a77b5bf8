package download

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"oras.land/oras-go/v2/content"
	"oras.land/oras-go/v2/errdef"
	"oras.land/oras-go/v2/registry/remote"
	"oras.land/oras-go/v2/registry/remote/auth"
	"oras.land/oras-go/v2/registry/remote/errcode"
)

const (
	maxManifestBytes = 4 << 20
	maxTags          = 100_000
)

// chartLayers are the media types of a chart archive. The second one is from before Helm 3.7.
var chartLayers = []string{"application/vnd.cncf.helm.chart.content.v1.tar+gzip", "application/tar+gzip"}

// ErrNotAChart reports an OCI artifact with other content, such as plain manifests.
var ErrNotAChart = errors.New("the OCI artifact is not a Helm chart")

// registry is the OCI repository of one chart.
type registry struct {
	*remote.Repository
	login login
	layer string // see Reference.Layer
}

func (c *Client) openRegistry(client *http.Client, host, path string) (*registry, error) {
	repository, err := remote.NewRepository(host + "/" + strings.Trim(path, "/"))
	if err != nil {
		return nil, err
	}
	r := &registry{Repository: repository, login: login{command: "helm registry login " + host}}
	lookUp := func(ctx context.Context, host string) (auth.Credential, error) {
		credential, problem := c.userConfig().registryCredential(ctx, host)
		r.login.username, r.login.problem = cmp.Or(credential.Username, credential.RefreshToken, credential.AccessToken), problem
		return credential, nil // a public chart needs no credentials
	}
	r.Client = &auth.Client{Client: client, Cache: auth.NewCache(), Credential: lookUp}
	return r, nil
}

func (c *Client) fromRegistry(ctx context.Context, ref Reference, address *url.URL) (Archive, error) {
	r, err := c.openRegistry(c.network.client(address, address, login{}), address.Host, address.JoinPath(ref.Name).Path)
	if err != nil {
		return Archive{}, err
	}
	r.layer = ref.Layer
	archive, err := c.pull(ctx, r, ref)
	dial, failed := errors.AsType[*net.OpError](err)
	if errors.Is(err, http.ErrSchemeMismatch) && (ref.PlainHTTP || isLoopback(address)) || ref.PlainHTTP && failed && dial.Op == "dial" {
		r.PlainHTTP = true
		archive, err = c.pull(ctx, r, ref)
	}
	return archive, r.explain(err)
}

// fromListedRegistry downloads a chart whose entry in an HTTP repository has an OCI URL.
func (c *Client) fromListedRegistry(ctx context.Context, client *http.Client, ref Reference, at *url.URL, version string) (Archive, error) {
	path, tag, _ := strings.Cut(at.Path, ":")
	r, err := c.openRegistry(client, at.Host, path)
	if err != nil {
		return Archive{}, err
	}
	_, layer, err := r.manifest(ctx, cmp.Or(tag, version))
	if err != nil {
		return Archive{}, r.explain(err)
	}
	archive, err := c.storeLayer(ctx, r, ref, layer)
	return archive, r.explain(err)
}

// isLoopback reports a local registry, for which Docker also accepts plain HTTP.
func isLoopback(address *url.URL) bool {
	ip, err := netip.ParseAddr(address.Hostname())
	return address.Hostname() == "localhost" || err == nil && ip.IsLoopback()
}

func (c *Client) pull(ctx context.Context, r *registry, ref Reference) (_ Archive, err error) {
	if !ref.IsExact() && !ref.IsTag && ref.Digest == "" {
		if ref.Version, err = r.selectTag(ctx, ref); err != nil {
			return Archive{}, err
		}
	}
	digest, layer, err := r.manifest(ctx, cmp.Or(ref.Digest, ref.Version, "latest"))
	if err != nil {
		return Archive{}, err
	}
	if !ref.IsExact() { // a tag such as "latest" moves, so the digest identifies its archive
		ref.Digest = digest
	}
	return c.storeLayer(ctx, r, ref, layer)
}

// selectTag resolves a range. A tag cannot contain the plus sign of a version, so Helm writes an underscore instead.
func (r *registry) selectTag(ctx context.Context, ref Reference) (string, error) {
	filter, err := regexp.Compile(ref.TagFilter)
	if err != nil {
		return "", fmt.Errorf("invalid semverFilter: %w", err)
	}
	var versions []string
	count := 0
	err = r.Tags(ctx, "", func(tags []string) error {
		if count += len(tags); count > maxTags {
			return fmt.Errorf("the repository exceeds the limit of %d tags", maxTags)
		}
		for _, tag := range tags {
			if filter.MatchString(tag) {
				versions = append(versions, strings.ReplaceAll(tag, "_", "+"))
			}
		}
		return nil
	})
	if err != nil {
		return "", err
	}
	i, err := selectVersion(versions, ref.Selector())
	if err != nil {
		return "", err
	}
	return versions[i], nil
}

// manifest returns the digest of a tag or digest, and the layer that contains the chart.
func (r *registry) manifest(ctx context.Context, reference string) (digest string, layer ocispec.Descriptor, err error) {
	var descriptor ocispec.Descriptor
	text, err := readBody(maxManifestBytes, func() (body io.ReadCloser, err error) {
		descriptor, body, err = r.FetchReference(ctx, strings.ReplaceAll(reference, "+", "_"))
		return body, err
	})
	if err != nil {
		return "", layer, err
	}
	var manifest struct{ Layers, Manifests []ocispec.Descriptor }
	if _, err := content.ReadAll(strings.NewReader(string(text)), descriptor); err != nil || json.Unmarshal(text, &manifest) != nil {
		return "", layer, errors.New("the OCI manifest is invalid or does not match its digest")
	}
	for _, listed := range manifest.Manifests { // an image index, which can also list container images
		if listed.MediaType != ocispec.MediaTypeImageManifest || listed.Digest.Validate() != nil {
			continue
		}
		if _, layer, err = r.manifest(ctx, listed.Digest.String()); !errors.Is(err, ErrNotAChart) {
			return descriptor.Digest.String(), layer, err
		}
	}
	i := r.selectLayer(manifest.Layers)
	if i < 0 {
		return "", layer, ErrNotAChart
	}
	return descriptor.Digest.String(), manifest.Layers[i], nil
}

// selectLayer returns the index of the layer with the chart, or -1.
func (r *registry) selectLayer(layers []ocispec.Descriptor) int {
	types := chartLayers
	if r.layer != "" && r.layer != FirstLayer {
		types = []string{r.layer}
	}
	i := slices.IndexFunc(layers, func(l ocispec.Descriptor) bool { return slices.Contains(types, l.MediaType) })
	if i < 0 && r.layer == FirstLayer && len(layers) > 0 {
		return 0
	}
	return i
}

func (c *Client) storeLayer(ctx context.Context, r *registry, ref Reference, layer ocispec.Descriptor) (Archive, error) {
	if layer.Size > maxArchiveBytes {
		return Archive{}, tooLarge(maxArchiveBytes)
	}
	if err := layer.Digest.Validate(); err != nil {
		return Archive{}, err
	}
	if archive, ok := c.cached(ref); ok && archive.sha256 == layer.Digest.Encoded() {
		return archive, nil
	}
	data, err := readBody(maxArchiveBytes, func() (io.ReadCloser, error) { return r.Blobs().Fetch(ctx, layer) })
	if err != nil {
		return Archive{}, err
	}
	if layer.Digest.Algorithm().FromBytes(data) != layer.Digest {
		return Archive{}, errors.New("the archive does not match the digest in its OCI manifest")
	}
	return c.store(ref, data)
}

// explain replaces the library's errors, which quote URLs and response bodies.
func (r *registry) explain(err error) error {
	switch response, ok := errors.AsType[*errcode.ErrorResponse](err); {
	case ok:
		err = &statusError{response.URL.Host, response.StatusCode}
	case errors.Is(err, auth.ErrBasicCredentialNotFound):
		err = &statusError{r.Reference.Registry, http.StatusUnauthorized}
	case errors.Is(err, errdef.ErrNotFound):
		err = errors.New("the registry does not have this chart version")
	}
	return r.login.explain(err)
}
