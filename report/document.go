package report

import (
	"bytes"
	"encoding/json"
	"io"
	"regexp"

	"sigs.k8s.io/yaml"
)

// DocumentJSON writes an answer (a Diff, Verification, Explanation or Capacity) as one
// indented JSON document.
func DocumentJSON(w io.Writer, answer any) error {
	if outline, changes := withoutChanges(answer); outline != nil {
		return streamDiffJSON(w, outline, changes)
	}
	e := json.NewEncoder(jsonLogWriter{w})
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	return e.Encode(answer)
}

// DocumentYAML writes the same document as YAML.
func DocumentYAML(w io.Writer, answer any) error {
	document := answer
	outline, changes := withoutChanges(answer)
	if outline != nil {
		document = outline
	}
	out, err := yaml.Marshal(document)
	if err != nil {
		return err
	}
	if workflowCommand.Match(out) {
		return DocumentJSON(w, answer) // which is also YAML, and can escape the text without changing it
	}
	if outline != nil {
		return streamDiffYAML(w, out, changes)
	}
	_, err = w.Write(out)
	return err
}

// writeYAMLEntry writes entry, a map or list that holds only value. If the YAML would contain a workflow command,
// it writes prefix and the value as one line of JSON instead.
func writeYAMLEntry(w io.Writer, entry any, prefix string, value any) error {
	out, err := yaml.Marshal(entry)
	if err != nil {
		return err
	}
	if !workflowCommand.Match(out) {
		_, err = w.Write(out)
		return err
	}
	if _, err := io.WriteString(w, prefix); err != nil {
		return err
	}
	return json.NewEncoder(jsonLogWriter{w}).Encode(value)
}

// workflowCommand matches text that GitHub Actions would run if the report is printed to a job log.
var workflowCommand = regexp.MustCompile(`(?m)^\s*::[A-Za-z].*::|##\[`)

// jsonLogWriter escapes workflow commands in a JSON document, where they can occur only inside strings.
type jsonLogWriter struct{ io.Writer }

func (w jsonLogWriter) Write(document []byte) (int, error) {
	_, err := w.Writer.Write(bytes.ReplaceAll(document, []byte("##["), []byte(`##\u005b`)))
	return len(document), err
}
