package render

import (
	"bytes"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/memo"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// programInput describes a file that feeds a program that is not run, such as an Argo CD plugin.
type programInput struct {
	digest      string // see significantFile
	definesMesh bool
	pathWords   []string
	mentioned   []source.Path // the files that pathWords name
}

var scannedInputs memo.Table[programInput]

// programInput examines each file once, although many Applications can share it.
func (r *run) programInput(file source.Path) *programInput {
	known, found := r.programInputs.Load(file)
	if found {
		return known.(*programInput)
	}
	text, err := file.Read()
	var input programInput
	if err != nil { // an unreadable file names no others
		input.digest = significantFile(file)
	} else {
		input = scannedInputs.Get(memo.KeyOf([]byte(file.String()), text), func() programInput { return scanProgramInput(file, text) })
	}
	for _, at := range existingPaths(file.Dir(), input.pathWords) {
		input.mentioned = append(input.mentioned, filesBelow(at)...)
	}
	r.programInputs.Store(file, &input)
	return &input
}

func scanProgramInput(file source.Path, text []byte) programInput {
	words := pathWords(withoutComments(codeComment.ReplaceAllString(string(text), " ")))
	for i := range words {
		words[i] = strings.Clone(words[i]) // the text can then be freed
	}
	return programInput{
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
		pending = append(pending, r.programInput(file).mentioned...)
	}
	return all
}
