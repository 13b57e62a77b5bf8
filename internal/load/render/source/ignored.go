package source

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
)

const errIgnored = hiddenFile("Git ignores the file, so a comparison of revisions does not read it")

// standInKind is the kind of the resource that replaces the content of an ignored manifest.
const standInKind = "IgnoredFile"

// Ignored withholds the files that Git ignores from a comparison of revisions. They belong to no revision, and can contain credentials.
// An ignored manifest is read as a stand-in, so that the comparison learns whether it would be deployed. Any other file does not exist.
// A nil value withholds nothing.
type Ignored struct {
	root      string
	ignores   func(name string) bool
	readable  []string
	chartDirs []string

	manifests   sync.Map // from the path on disk to its *IgnoredManifest, which is nil for other files
	directories sync.Map // from the path on disk to the result of hidesDirectory
	byDigest    sync.Map // from the digest in a stand-in to its *IgnoredManifest
}

// IgnoredManifest is an ignored file with Kubernetes resources.
type IgnoredManifest struct {
	Name      string // from the repository's root
	Resources []ID   // must not be reported

	standIn []byte
}

// NewIgnored takes the root of a working tree, and a test for the paths from that root. The archives in chartDirs stay readable.
func NewIgnored(root string, ignores func(name string) bool, chartDirs []string) *Ignored {
	i := &Ignored{root: realPath(root), ignores: ignores}
	for _, dir := range chartDirs {
		i.chartDirs = append(i.chartDirs, realPath(dir))
	}
	return i
}

// AllowNamed keeps a file or directory readable if it is ignored as a whole. The name must not come from the change under review.
func (i *Ignored) AllowNamed(name string) {
	if i.isIgnored(withoutFollowing(name)) {
		i.readable = append(i.readable, realPath(name))
	}
}

// AllowBelow is like AllowNamed, but also keeps the ignored files of a directory that has others, unless that is the root.
func (i *Ignored) AllowBelow(name string) {
	i.AllowNamed(name)
	if dir := withoutFollowing(name); !Contains(dir, i.root) {
		i.readable = append(i.readable, dir)
	}
}

// withoutFollowing makes a name absolute. It follows no link that a change could have put in the place of the name.
func withoutFollowing(name string) string {
	if filepath.IsAbs(name) {
		return slashpath.Join(realPath(slashpath.Dir(name)), filepath.Base(name))
	}
	return slashpath.Join(realPath("."), name)
}

func (i *Ignored) fromRoot(name string) string { return strings.TrimPrefix(name[len(i.root):], "/") }

func (i *Ignored) isIgnored(name string) bool {
	return name != i.root && Contains(i.root, name) && i.ignores(i.fromRoot(name))
}

func (i *Ignored) isAllowed(name string) bool {
	return slices.ContainsFunc(i.readable, func(allowed string) bool { return Contains(allowed, name) })
}

// InEveryRevision returns the copy on disk of an ignored file that stays readable, if a revision lacks it. Otherwise, it returns file.
func (i *Ignored) InEveryRevision(file Path) Path {
	if i == nil || !file.InTree() || !file.IsMissing() {
		return file
	}
	workTree := &repository{root: i.root, git: true, anchor: i.root, anchorName: ".", ignored: i, dirs: &directories{}}
	onDisk := Path{workTree, slashpath.Join(i.root, file.From(file.Root()))}
	if i.isIgnored(onDisk.abs) && i.isAllowed(onDisk.Resolved().abs) && onDisk.IsFile() {
		return onDisk
	}
	return file
}

func (i *Ignored) withholds(name string) bool {
	if i == nil || !i.isIgnored(name) {
		return false
	}
	if i.isAllowed(name) || i.isInDownloadedChart(name) {
		return false
	}
	info, err := os.Stat(name)
	return err == nil && !info.IsDir()
}

// isInDownloadedChart reports a chart archive, or a file of an unpacked chart that is ignored, in a directory for charts.
func (i *Ignored) isInDownloadedChart(name string) bool {
	hasCharts := func(dir string) bool { return path.Base(dir) == "charts" || slices.Contains(i.chartDirs, dir) }
	if path.Ext(name) == ".tgz" && hasCharts(slashpath.Dir(name)) {
		return true
	}
	for dir := slashpath.Dir(name); dir != i.root; dir = slashpath.Dir(dir) {
		// Kustomize unpacks a chart to NAME-VERSION/NAME.
		parent := slashpath.Dir(dir)
		metadata := slashpath.Join(dir, "Chart.yaml")
		if (hasCharts(parent) || hasCharts(slashpath.Dir(parent))) && i.isIgnored(metadata) {
			if _, err := os.Lstat(metadata); err == nil {
				return true
			}
		}
	}
	return false
}

func (i *Ignored) hides(name string) bool { return i.withholds(name) && i.manifest(name) == nil }

// hidesDirectory reports a directory that no revision has, because it is empty or contains only hidden files, such as .DS_Store.
func (i *Ignored) hidesDirectory(name string) bool {
	if i == nil || !i.isIgnored(name) || i.isAllowed(name) || slices.Contains(i.chartDirs, name) || path.Base(name) == ".git" {
		return false
	}
	if known, found := i.directories.Load(name); found {
		return known.(bool)
	}
	entries, err := os.ReadDir(name)
	isHidden := err == nil && !slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return !i.hidesEntry(name, e) })
	i.directories.Store(name, isHidden)
	return isHidden
}

func (i *Ignored) hidesEntry(dir string, entry fs.DirEntry) bool {
	name := slashpath.Join(dir, entry.Name())
	if entry.IsDir() {
		return i.hidesDirectory(name)
	}
	return i.hides(name)
}

func (i *Ignored) standIn(name string) []byte {
	if !i.withholds(name) || i.manifest(name) == nil {
		return nil
	}
	return slices.Clone(i.manifest(name).standIn)
}

func (i *Ignored) manifest(name string) *IgnoredManifest {
	if known, found := i.manifests.Load(name); found {
		return known.(*IgnoredManifest)
	}
	var manifest *IgnoredManifest
	if resources := resourcesIn(name); len(resources) > 0 {
		digest := Digest(i.fromRoot(name))
		text := fmt.Appendf(nil, "apiVersion: mesh-audit/v1alpha1\nkind: %s\nmetadata: {name: file-%s}\ndigest: %[2]q\n", standInKind, digest)
		manifest = &IgnoredManifest{Name: i.fromRoot(name), Resources: resources, standIn: text}
		i.byDigest.Store(digest, manifest)
	}
	i.manifests.Store(name, manifest)
	return manifest
}

func resourcesIn(name string) (resources []ID) {
	info, err := os.Stat(name)
	if err != nil || !info.Mode().IsRegular() || !slices.Contains([]string{".yaml", ".yml", ".json"}, path.Ext(name)) {
		return nil
	}
	text, _ := userfile.Read(name, userfile.Data) // an unreadable file is not known to be a manifest
	if !bytes.Contains(text, []byte("apiVersion")) {
		return nil
	}
	for _, doc := range Split("", text) {
		if doc.Kind != "" && doc.Name != "" {
			resources = append(resources, doc.ID)
		}
	}
	return resources
}

// Manifest returns the file that a text stands in for, or nil if the text is anything else.
func (i *Ignored) Manifest(text []byte) *IgnoredManifest {
	if i == nil || !bytes.Contains(text, []byte(standInKind)) {
		return nil
	}
	docs := Split("", text)
	var fields struct{ Digest string }
	if len(docs) != 1 || docs[0].Kind != standInKind || docs[0].Decode(&fields) != nil {
		return nil
	}
	known, _ := i.byDigest.Load(fields.Digest)
	manifest, _ := known.(*IgnoredManifest)
	return manifest
}
