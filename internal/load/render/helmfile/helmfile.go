// Package helmfile lists the releases of a helmfile with their values. It follows helmfile 1.x, and also accepts
// the layouts of 0.x. It runs no commands, and reads neither the network nor the environment of the process.
package helmfile

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// DefaultEnvironment is the environment that every helmfile has.
const DefaultEnvironment = "default"

const (
	maxDepth  = 32
	maxReads  = 20_000
	maxRounds = 500 // of one template; each round supplies the files that the last one asked for

)

var errTooLarge = fmt.Errorf("the helmfile refers to itself, or exceeds the limit of %d levels or %d files", maxDepth, maxReads)

// Options select what to evaluate.
type Options struct {
	Environment string
	Variables   map[string]string // stand in for environment variables
	Selectors   []string          // a release must match one of them, if there are any
	Pool        *sandbox.Pool
}

// Inputs are what a helmfile or release depends on.
type Inputs struct {
	Files       []string // from the repository's root
	Directories []string // that a template lists or passes to a command
	Unavailable []string // values files outside the repository
	Unknowns    []Unknown
	// SecretKeys are the map keys that only secrets files contain. They can be data, such as API keys.
	SecretKeys []string
}

// Unknown is a value that only the real deployment has. Templates see its placeholder.
type Unknown struct {
	Description       string // a noun phrase
	Name, Placeholder string
	Digest            string // changes if the real value might change
	IsOutput          bool   // of a command
	IsVariable        bool   // Options.Variables can supply the value
}

// Result is a helmfile in one environment. After an error, it has everything else that could be read.
type Result struct {
	Inputs
	Environments []string // that the files define, sorted
	Releases     []Release
	Remote       []Remote
	Problems     []Problem
	Outputs      map[string]string // of the templates, by file name
	Err          error
}

// Remote is an included file that is not in the repository.
type Remote struct {
	URL    string
	Values map[string]any
}

type evaluation struct {
	Options
	execute func(*request) (response, error)
	reads   int
	public  map[string]string // the texts of the files without secrets, by name
	out     Result
}

// Evaluate reads a helmfile and the files that it includes.
func Evaluate(ctx context.Context, file source.Path, o Options) *Result {
	e := &evaluation{Options: o, execute: func(r *request) (response, error) { return task.Run(ctx, o.Pool, r) }}
	e.public = map[string]string{}
	e.out.Outputs = map[string]string{}
	e.out.Err = (&scope{evaluation: e, Inputs: &e.out.Inputs}).visit(file, nil, inclusion{Selectors: o.Selectors}, nil)
	e.listSecretKeys()
	e.out.Environments = slices.Compact(slices.Sorted(slices.Values(e.out.Environments)))
	return &e.out
}

// visit reads a helmfile in a new scope. parent is nil for the first file.
func (s *scope) visit(file source.Path, parent *state, how inclusion, parents []source.Path) error {
	if len(parents) > maxDepth || slices.Contains(parents, file) {
		return fmt.Errorf("%s: %w", file, errTooLarge)
	}
	e, selectors := s.evaluation, how.Selectors
	s.dir = file.Dir()
	st, err := s.load(file, 0)
	_, isDefined := st.Environments[e.Environment]
	if !isDefined && e.Environment != DefaultEnvironment && len(st.Environments) > 0 {
		return nil // helmfile skips the file
	} else if err != nil {
		return err
	}
	st.inherit(parent, how.Inherits)
	for _, child := range st.Helmfiles {
		if child.SelectorsInherited || child.Selectors == nil {
			child.Selectors = selectors
		}
		err = cmp.Or(err, s.include(child, st, append(slices.Clone(parents), file)))
	}
	first := len(e.out.Releases)
	for _, spec := range st.Releases {
		r := s.newRelease(st, spec)
		r.Disabled = r.Disabled || len(selectors) > 0 && !slices.ContainsFunc(selectors, r.matches)
		e.out.Releases = append(e.out.Releases, r)
	}
	e.out.Problems = append(e.out.Problems, validate(result.Source{File: file.String()}, st, e.out.Releases[first:])...)
	return err
}

func (s *scope) include(child inclusion, st *state, parents []source.Path) error {
	layers, err := s.layers(child.Values, "", false)
	if err != nil {
		return err
	}
	pattern, file := s.dir.Join(child.Path), parents[len(parents)-1]
	if pattern.IsDir() {
		pattern = pattern.Join("*.{yaml,yml,gotmpl}")
	}
	files := pattern.Glob()
	if isRemote(child.Path) {
		s.out.Remote = append(s.out.Remote, Remote{child.Path, merged(layers)})
	} else if len(files) == 0 && cmp.Or(st.MissingFileHandler, "Error") == "Error" {
		return fmt.Errorf("%s: cannot include %s: %w", file, pattern, fs.ErrNotExist)
	}
	for _, at := range files {
		own := &scope{evaluation: s.evaluation, Inputs: s.Inputs, overrides: merged(layers)}
		if slices.Contains(child.Inherits, "environments") {
			own.defaults, own.environment = s.defaults, mergeState(s.environment, s.overrides)
		}
		err = cmp.Or(err, own.visit(at, st, child, parents))
	}
	return err
}

func (r *Release) matches(selector string) bool {
	parsed, err := labels.Parse(selector)
	if err != nil {
		r.Error = fmt.Sprintf("invalid selector %q", selector)
	}
	return err != nil || parsed.Matches(labels.Set(r.spec.Labels))
}

var keyWord = regexp.MustCompile(`[\w-]+`)

// listSecretKeys gives each release the keys of its own secrets and of the environment's, unless another file shows them.
func (e *evaluation) listSecretKeys() {
	shown := sync.OnceValue(func() map[string]bool {
		words := map[string]bool{}
		for _, text := range e.public {
			for _, word := range keyWord.FindAllString(text, -1) {
				words[word] = true
			}
		}
		return words
	})
	for i := range e.out.Releases {
		r := &e.out.Releases[i]
		r.SecretKeys = slices.DeleteFunc(slices.Concat(r.SecretKeys, e.out.SecretKeys), func(key string) bool { return shown()[key] })
	}
}
