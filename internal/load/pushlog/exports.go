package pushlog

import (
	"bytes"
	"fmt"
	"regexp"

	"github.com/mesh-audit/mesh-audit/internal/shared/shell"
)

// exportMarker is the part of pushMarker without spaces, which YAML can fold and editors can replace.
var exportMarker = []byte("stable[")

var (
	jsonStart = regexp.MustCompile(`^\s*(\{|\[\s*[{\["])`)
	yamlStart = regexp.MustCompile(`^\s*(---\s|- |[A-Za-z_@"'][\w"'.@-]*:\s)`)
)

// recordPaths locate the records in the responses of CloudWatch Logs, Elasticsearch and Loki.
var recordPaths = []struct{ key, path string }{
	{`"events"`, ".events[]"}, {`"hits"`, ".hits.hits[]"}, {`"resultType"`, ".data.result[].values[]"},
}

// export is a JSON or YAML file. The zero value is any other file.
type export struct{ format, command, path string }

// exportOf identifies a file by its first bytes.
func exportOf(start []byte) export {
	start = bytes.TrimPrefix(start, []byte("\ufeff"))
	e := export{path: "."}
	switch {
	case jsonStart.Match(start):
		e.format = "JSON"
		e.command = "jq -c"
	case yamlStart.Match(start):
		e.format = "YAML"
		e.command = "yq -o=json -I=0"
	default:
		return export{}
	}
	start = bytes.TrimSpace(bytes.TrimPrefix(bytes.TrimSpace(start), []byte("---")))
	if bytes.HasPrefix(start, []byte("[")) || bytes.HasPrefix(start, []byte("- ")) {
		e.path = ".[]"
		return e
	}
	for _, known := range recordPaths {
		if bytes.Contains(start, []byte(known.key)) {
			e.path = known.path
			break
		}
	}
	return e
}

// isTimeField reports a line of an indented export that has only a collector's timestamp.
func (e export) isTimeField(line []byte) bool {
	if e.format == "" {
		return false
	}
	_, end := nextStamp(line, 0)
	return end > 0 && len(bytes.Trim(line[end:], "\"', \r")) == 0
}

// unreadable explains how to convert an export that does not have one record on each line.
func (e export) unreadable(name string) error {
	file := name
	if name == StandardInput {
		file = "FILE"
	}
	return fmt.Errorf("%s is a %s export that does not have one log record on each line. To extract the records, run:\n  %s '%s' %s\n"+
		"Pipe the output to --pushes -. If the records are in another field, change the path",
		name, e.format, e.command, e.path, shell.Join(file))
}
