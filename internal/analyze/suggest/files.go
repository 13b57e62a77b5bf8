package suggest

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/shared/userfile"
)

// Files are the Sidecars that --update maintains: those of one file, or of all files in a directory and its subdirectories.
type Files struct {
	path  string
	isDir bool
	files []*file
	// unusable is the first problem with a file of the directory. That file might define any Sidecar.
	unusable error

	// These fields depend on the input. See overlay.
	definedIn map[snapshot.Key]*file
	unapplied []*sidecar            // the input has no Sidecar of their namespace and name
	inInput   map[snapshot.Key]bool // the Sidecars that were read from manifests, not from a cluster or snapshot
}

// ReadFiles reads a file or directory, which need not exist. The path of a new directory ends with a slash.
func ReadFiles(path string) (*Files, error) {
	info, err := os.Stat(path)
	exists := err == nil
	f := &Files{path: path, isDir: exists && info.IsDir() || !exists && os.IsPathSeparator(path[len(path)-1])}
	switch {
	case f.isDir && exists:
		return f, filepath.WalkDir(path+string(filepath.Separator), f.visit) // the separator follows a symbolic link
	case f.isDir:
		return f, nil
	}
	one, err := readFile(path)
	if err == nil {
		err = one.parse()
	}
	if err != nil {
		return nil, err
	}
	if one.hasResources() && len(one.sidecars()) == 0 {
		return nil, fmt.Errorf("%s has other content, but no Sidecar. Specify a file of Sidecars, a directory or a new file", path)
	}
	f.files = []*file{one}
	return f, nil
}

var sidecarKind = regexp.MustCompile(`kind["']?\s*:\s*["']?Sidecar\b`)

// visit reads a file of the directory, if it has Sidecars.
func (f *Files) visit(name string, entry fs.DirEntry, err error) error {
	if err != nil {
		return err
	}
	if entry.IsDir() {
		if strings.HasPrefix(entry.Name(), ".") && filepath.Clean(name) != filepath.Clean(f.path) {
			return fs.SkipDir
		}
		return nil
	}
	isKnown := entry.Type()&fs.ModeSymlink != 0 && isWithin(name, f.path)
	if !slices.Contains([]string{".yaml", ".yml", ".json"}, filepath.Ext(name)) || !isRegularFile(name) || isKnown {
		return nil
	}
	one, err := readFile(name)
	if err == nil && sidecarKind.MatchString(one.text) {
		err = one.parse()
	}
	if err != nil {
		f.unusable = cmp.Or(f.unusable, err)
	} else if len(one.sidecars()) > 0 {
		f.files = append(f.files, one)
	}
	return nil
}

// isWithin reports whether a file is in a directory, after symbolic links are resolved.
func isWithin(name, dir string) bool {
	resolve := func(path string) string {
		path, _ = filepath.Abs(path)
		path, _ = filepath.EvalSymlinks(path)
		return path
	}
	return strings.HasPrefix(resolve(name), resolve(dir)+string(filepath.Separator))
}

func isRegularFile(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.Mode().IsRegular()
}

func (f *Files) has(s *sidecar) bool { return f != nil && s != nil && f.definedIn[s.Key()] != nil }

// keeps reports whether a file imports another namespace by name. Someone might have added it for calls that no data shows.
func (f *Files) keeps(s *sidecar, e entry) bool {
	return f.has(s) && e.namespace != "*" && e.namespace != s.Namespace
}

// nameForNew returns the file for a Sidecar that no file defines yet.
func (f *Files) nameForNew(namespace string) string {
	if !f.isDir {
		return f.path
	}
	name := filepath.Join(f.path, namespace)
	if isRegularFile(name+".yml") && !isRegularFile(name+".yaml") {
		return name + ".yml"
	}
	return name + ".yaml"
}

func (f *Files) named(name string) *file {
	if i := slices.IndexFunc(f.files, func(one *file) bool { return one.name == name }); i >= 0 {
		return f.files[i]
	}
	return nil
}

// Edit is a file that Update changed.
type Edit struct {
	Name    string
	Created bool
	// Rendered is true if Helm, Kustomize or a variable supplies the namespace, so that kubectl cannot apply the file.
	Rendered bool
	// Sidecars counts the added and changed Sidecars. It is 0 if only generated comments changed.
	Sidecars int
	// Kustomization is set if that file is in the same directory, and does not list the new file.
	Kustomization string
}

// Update is the new content of some files.
type Update struct {
	Edits []Edit
	files []*file
	texts [][]byte
	// rendered are the proposals for Sidecars that the input read from these files.
	rendered []*Proposal
	// inDirectory reports that the user named a directory, which Write can create. A file's missing directory is an error.
	inDirectory bool
}

// Update returns the edits for the proposals of a run that had the files in its Options.
func (f *Files) Update(r *Report) (*Update, error) {
	u := &Update{inDirectory: f.isDir}
	proposals := map[*file][]*Proposal{}
	for i := range r.Proposals {
		p := &r.Proposals[i]
		target, err := f.fileFor(&p.sidecar)
		if err != nil {
			return nil, err
		}
		proposals[target] = append(proposals[target], p)
		if target.rendered[p.sidecar.Key()] {
			u.rendered = append(u.rendered, p)
		}
	}
	for _, one := range f.files {
		if len(proposals[one]) == 0 && !one.hasStaleComments(r) {
			continue
		}
		text, err := one.update(r, proposals[one])
		if err != nil {
			return nil, err
		}
		edit := Edit{Name: one.name, Created: one.raw == nil, Rendered: one.namespace != "", Sidecars: len(proposals[one])}
		if k := kustomizationBeside(one.name); edit.Created && !k.lists(one.name) {
			edit.Kustomization = k.name
		}
		u.Edits = append(u.Edits, edit)
		u.files = append(u.files, one)
		u.texts = append(u.texts, text)
	}
	return u, nil
}

// fileFor returns the file that defines a Sidecar, or the one to add it to.
func (f *Files) fileFor(s *sidecar) (*file, error) {
	name := f.nameForNew(s.Namespace)
	if known := cmp.Or(f.definedIn[s.Key()], f.named(name)); known != nil {
		return known, nil
	}
	one, err := readFile(name)
	if err == nil {
		err = one.parse()
	}
	switch {
	case err != nil:
		return nil, err
	case len(one.sidecars()) > 0: // ReadFiles found none
		return nil, fmt.Errorf("cannot write %s: %w", name, userfile.ErrChanged)
	case slices.ContainsFunc(one.documents, func(d *document) bool { return d.hasResources && !d.hasKind }):
		return nil, fmt.Errorf("cannot add %s to %s, which is not a manifest. Specify a file instead of the directory", refText(s.Ref()), name)
	}
	f.files = append(f.files, one)
	return one, nil
}

// Write replaces the files. It writes none of them if one has changed since ReadFiles.
func (u *Update) Write() error {
	for _, one := range u.files {
		if err := one.watched.Check(); err != nil {
			return err
		}
	}
	for i, one := range u.files {
		if u.inDirectory && one.raw == nil {
			_ = os.Mkdir(filepath.Dir(one.name), 0o777) // usually it exists, and otherwise Write reports the problem
		}
		if err := one.watched.Write(u.texts[i], 0o644); err != nil {
			return err
		}
	}
	return nil
}

// NeedsConfirming reports whether the input contains an edited Sidecar.
func (u *Update) NeedsConfirming() bool { return len(u.rendered) > 0 }

// Confirm checks the input as it is rendered after Write. If a patch overrides an edit, it restores the files and fails.
func (u *Update) Confirm(after *snapshot.Snapshot) error {
	for _, p := range u.rendered {
		s := snapshot.Find(after.Sidecars, p.sidecar.Key())
		if s != nil && sets.New(egressHosts(s)...).Equal(sets.New(egressHosts(&p.sidecar)...)) {
			continue
		}
		errs := []error{fmt.Errorf("a patch overrides the hosts of %s, so no file was changed. %s", refText(p.Object), editByHand)}
		for i, one := range u.files {
			errs = append(errs, one.restore(u.texts[i]))
		}
		return errors.Join(errs...)
	}
	return nil
}

// restore undoes Write, unless someone has edited the file since.
func (f *file) restore(written []byte) error {
	current, err := readFile(f.name)
	switch {
	case err != nil:
		return err
	case !bytes.Equal(current.raw, written):
		return fmt.Errorf("cannot restore %s: %w", f.name, userfile.ErrChanged)
	case f.raw == nil:
		return os.Remove(f.name)
	}
	return current.watched.Write(f.raw, 0o644)
}
