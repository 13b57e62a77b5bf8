package download

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// maxUnpackedBytes stops the verification of an archive. It leaves room for tar headers above Helm's limit of 100 MiB.
const maxUnpackedBytes = 128 << 20

// receipt is stored next to an archive. It detects later damage without unpacking the archive.
type receipt struct {
	SHA256  string `json:"sha256"`
	Version string `json:"version"`
}

const receiptSuffix = ".receipt"

func checksum(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }

// cacheFile returns REPOSITORY/NAME-VERSION.tgz or REPOSITORY/NAME@DIGEST.tgz. Released versions use the same layout.
func (c *Client) cacheFile(ref Reference) string {
	name := ref.Name + "-" + ref.Version
	if ref.Digest != "" {
		name = ref.Name + "@" + strings.ReplaceAll(ref.Digest, ":", "-")
	}
	return slashpath.Join(c.CacheDir, source.Digest(ref.Repository)[:16], url.PathEscape(name)+".tgz")
}

// cached returns an intact archive for an exact version or a digest.
func (c *Client) cached(ref Reference) (Archive, bool) {
	if c.CacheDir == "" || !ref.IsExact() && ref.Digest == "" {
		return Archive{}, false
	}
	file := c.cacheFile(ref)
	data, err := userfile.ReadRaw(nil, file, userfile.Config)
	if err != nil && ref.Digest == "" && !strings.HasPrefix(ref.Version, "v") && !ref.IsTag { // 1.2.0 also selects v1.2.0
		ref.Version = "v" + ref.Version
		return c.cached(ref)
	} else if err != nil {
		return Archive{}, false
	}
	text, err := userfile.ReadRaw(nil, file+receiptSuffix, userfile.Settings)
	if err != nil { // "helm pull" wrote the archive, for an earlier release of mesh-audit
		version, err := Verify(data)
		return Archive{file, version, checksum(data)}, err == nil
	}
	var r receipt
	intact := json.Unmarshal(text, &r) == nil && r.SHA256 == checksum(data)
	return Archive{file, r.Version, r.SHA256}, intact
}

// store verifies an archive and writes it atomically, so concurrent runs can share the cache.
func (c *Client) store(ref Reference, data []byte) (Archive, error) {
	version, err := Verify(data)
	if err != nil {
		return Archive{}, fmt.Errorf("the download is not a valid chart archive: %w", err)
	}
	file := c.cacheFile(ref)
	text, err := json.Marshal(receipt{checksum(data), version})
	if err == nil {
		err = os.MkdirAll(slashpath.Dir(file), 0o700)
	}
	if err == nil {
		err = errors.Join(userfile.WriteBytes(file+receiptSuffix, text, 0o600), userfile.WriteBytes(file, data, 0o600))
	}
	if err != nil {
		return Archive{}, fmt.Errorf("cannot write to the chart cache: %w", err)
	}
	return Archive{file, version, checksum(data)}, nil
}

// Verify reads a whole chart archive, including its gzip checksum, and returns the chart's version.
func Verify(data []byte) (version string, err error) {
	unzipped, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return "", err
	}
	limited := &io.LimitedReader{R: unzipped, N: maxUnpackedBytes}
	var metadata struct{ Version string }
	for files := tar.NewReader(limited); err == nil; {
		var header *tar.Header
		if header, err = files.Next(); err != nil {
			break
		}
		if _, name, _ := strings.Cut(strings.ReplaceAll(header.Name, `\`, "/"), "/"); name == "Chart.yaml" {
			var text []byte
			if text, err = userfile.ReadStream(files, userfile.Config); err == nil {
				err = yaml.Unmarshal(text, &metadata)
			}
		}
	}
	if errors.Is(err, io.EOF) {
		_, err = io.Copy(io.Discard, limited)
	}
	switch {
	case limited.N == 0:
		return "", errors.New("the unpacked chart exceeds the limit of 100 MiB")
	case err == nil && metadata.Version == "":
		return "", errors.New("it has no Chart.yaml with a version")
	}
	return metadata.Version, err
}
