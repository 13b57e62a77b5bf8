package render

import (
	"bytes"
	"crypto/sha256"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// programInput describes a file that feeds a program that is not run, such as an Argo CD plugin.
type programInput struct {
	digest      string // see significantFile
	definesMesh bool
	pathWords   []string
}

// programInput scans each distinct file once, although init and diff render the same input several times.
func (r *run) programInput(file source.Path) *programInput {
	known, found := r.programInputs.Load(file)
	if found {
		return known.(*programInput)
	}
	text, err := file.Read()
	var input *programInput
	if err != nil { // an unreadable file names no others
		input = &programInput{digest: significantFile(file)}
	} else {
		type version struct {
			name    string
			content [sha256.Size]byte
		}
		input = sandbox.Remember(r.Pool, version{file.String(), sha256.Sum256(text)}, func() *programInput {
			return scanProgramInput(file, text)
		})
	}
	r.programInputs.Store(file, input)
	return input
}

func scanProgramInput(file source.Path, text []byte) *programInput {
	words := pathWords(withoutComments(codeComment.ReplaceAllString(string(text), " ")))
	for i := range words {
		words[i] = strings.Clone(words[i]) // the text can then be freed
	}
	return &programInput{
		digest:      significantFile(file),
		definesMesh: bytes.Contains(text, []byte("istio")) || declaresServiceOrTraffic.Match(text),
		pathWords:   words,
	}
}

// withMentionedFiles adds the files that the given files name, directly or through others.
func (r *run) withMentionedFiles(files []source.Path) (all []source.Path) {
	seen := map[string]bool{}
	for pending := slices.Clone(files); len(pending) > 0; pending = pending[1:] {
		file := pending[0]
		if seen[file.Key()] || documentation.MatchString(file.Base()) {
			continue
		}
		seen[file.Key()] = true
		all = append(all, file)
		for _, at := range existingPaths(file.Dir(), r.programInput(file).pathWords) {
			pending = append(pending, filesBelow(at)...)
		}
	}
	return all
}
