package render

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/background"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/load/saved"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

type entryKind int

const (
	fileEntry entryKind = iota
	kustomizationEntry
	chartEntry
	helmfileEntry
	releaseEntry // from the settings file
)

// downloads specifies the hosts from which a kustomization gets its remote resources.
type downloads int

const (
	noDownloads downloads = iota
	fromKnownHosts
	fromAnyHost
)

// entry is something that the user named, or that was found in a named directory.
type entry struct {
	kind      entryKind
	name      string      // for display
	key       string      // identifies the file, the kustomization file or Chart.yaml
	path, top source.Path // top is the directory that the user named
	named     bool
	downloads downloads // of a kustomization, without --allow-network
	release   *DeclaredRelease

	besideKustomization, mayBeLink, isLink bool

	data, text []byte // of a file; text is nil for a snapshot
	err        error

	// Discovery sets the following fields.
	namespace   string // of an unreferenced chart, if references show it
	rank        int    // lower ranks are explored first
	own         *step  // renders the entry itself; nil for a file
	controllers []source.Document
	claims      claims
	selfManaged bool // one of its controllers deploys the entry itself
	isEmpty     bool // a kustomization that fails to build, and none of whose resources exist
}

func (r *run) readFiles(ctx context.Context) {
	for _, e := range r.entries {
		if e.kind != fileEntry || e.err != nil || ctx.Err() != nil {
			continue
		}
		if e.data, e.err = r.read(ctx, e); e.err != nil && r.Tree != nil {
			if target, err := fs.ReadLink(r.Tree, e.name); err == nil {
				e.err = fmt.Errorf("the file is a symbolic link to %s: %w", target, source.Cause(e.err))
			}
		}
		if saved.Is(e.data) || e.err != nil {
			continue
		}
		e.text, e.err = userfile.Decode(e.data)
		e.text = r.replaceVariables(e.text)
		e.data = e.text
		candidates := e.documents(".toolkit.fluxcd.io/v", "argoproj.io/v", fluxOperatorGroup+"/v")
		e.controllers = slices.DeleteFunc(candidates, func(d source.Document) bool {
			return !isFollowable(d)
		})
	}
}

// isFollowable is false for a controller that is still a template. Loading reports that it was not followed.
func isFollowable(doc source.Document) bool {
	return isController(doc) && (!bytes.Contains(doc.Text, []byte("{{")) || doc.Decode(new(any)) == nil)
}

// read gives up when ctx ends, because a pipe might never have a writer.
func (r *run) read(ctx context.Context, e *entry) ([]byte, error) {
	switch {
	case e.data != nil: // generated
		return e.data, nil
	case e.name == Stdin && r.Stdin == nil:
		return nil, errors.New("standard input is not available; specify a file instead")
	case e.name == Stdin:
		return background.Await(ctx, func() ([]byte, error) { return userfile.ReadRawStream(r.Stdin, userfile.Data) })
	case !e.named && e.mayBeLink:
		return e.path.ConfinedOnlyInGit().ReadRaw(userfile.Data)
	}
	if standIn, err := e.path.StandIn(); (standIn != nil || err != nil) && !e.namesGitFile() {
		return standIn, err
	}
	read := func() ([]byte, error) { return userfile.ReadRaw(r.Tree, e.name, userfile.Data) }
	if !e.named {
		return read()
	}
	return background.Await(ctx, read)
}

// namesGitFile reports a file that the user keeps in .git on purpose. The settings cannot name one.
func (e *entry) namesGitFile() bool {
	return e.named && slices.Contains(strings.Split(e.name, "/"), ".git")
}

// maxScanned is the size of the largest document that is searched for controllers. Larger ones are cluster exports.
const maxScanned = 4 << 20

// documents parses only those documents of a file that contain one of the words, which keeps plain manifests fast.
func (e *entry) documents(words ...string) (out []source.Document) {
	mentions := func(text []byte) bool {
		return slices.ContainsFunc(words, func(word string) bool { return bytes.Contains(text, []byte(word)) })
	}
	if len(e.text) <= maxScanned && !mentions(e.text) {
		return nil
	}
	for _, doc := range source.Cut(e.name, e.text) {
		if len(doc.Text) <= maxScanned && mentions(doc.Text) {
			out = append(out, doc.Identify()...)
		}
	}
	return out
}

// withoutControllers returns the file with empty lines in place of its controllers, which preserves line numbers.
// If a controller is in a List, the other items are returned separately.
func (e *entry) withoutControllers() (data []byte, listed []source.Document) {
	if len(e.controllers) == 0 {
		return e.data, nil
	}
	lines := slices.Collect(bytes.Lines(e.text))
	for _, doc := range source.Cut(e.name, e.text) {
		if len(doc.Text) > maxScanned {
			continue
		}
		if items := doc.Identify(); slices.ContainsFunc(items, isFollowable) {
			listed = append(listed, slices.DeleteFunc(items, isFollowable)...)
			for i := range slices.Collect(bytes.Lines(doc.Text)) {
				lines[doc.Source.Line-1+i] = []byte("\n")
			}
		}
	}
	return bytes.Join(lines, nil), listed
}

// renderEntry renders a kustomization, chart, helmfile or release without following its controllers.
func (r *run) renderEntry(ctx context.Context, e *entry) error {
	s := &step{run: r, entry: e}
	switch e.kind {
	case fileEntry:
		return nil
	case kustomizationEntry:
		s.object = result.Ref{Kind: "Kustomization", Name: e.name, Source: result.Source{File: e.name}}
		build := &kustomize.Build{Dir: e.path.ConfinedOnlyInGit()}
		if r.Network == NetworkDefault {
			build.Network = e.downloads != noDownloads
			build.AnyHost = e.downloads == fromAnyHost
		}
		if build.AnyHost {
			build.Hosts = r.out.Summary.contacted
		}
		var err error
		s.docs, err = s.build(ctx, build)
		if r.Network == NetworkDefault && e.downloads == fromKnownHosts && slices.ContainsFunc(s.gaps, effect.IsFailedDownload) {
			s.notes = append(s.notes, "the change controls the remote resources of "+e.name+", so they are downloaded as with --allow-network=known")
		}
		mayBeRepaired := r.MayBeBroken && ctx.Err() == nil && !slices.ContainsFunc(s.gaps, effect.IsFailedDownload)
		if err != nil && e.named && !mayBeRepaired {
			return err
		} else if err != nil {
			s.fail(err, e.path)
			e.isEmpty = listsNothing(e.path)
		}
	case chartEntry:
		s.standaloneChart(ctx)
	case helmfileEntry:
		s.object = result.Ref{Kind: HelmfileKind, Name: e.name, Source: result.Source{File: e.name}}
		s.helmfile(ctx, e.path.ConfinedOnlyInGit(), s.helmfileOptions())
	case releaseEntry:
		s.declaredRelease(ctx)
	}
	s.keepBaseOnFailure()
	e.own = s
	for i := range s.docs {
		doc := &s.docs[i]
		if text := r.replaceVariables(doc.Text); !bytes.Equal(text, doc.Text) {
			setText(doc, text)
		}
		if isController(*doc) {
			e.controllers = append(e.controllers, *doc)
		}
	}
	return nil
}
