package pushlog

import (
	"bytes"
	"fmt"
	"regexp"

	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
)

// exportMarker is the part of pushMarker without spaces, which YAML can fold and editors can replace.
var exportMarker = []byte("stable[")

var (
	jsonStart = regexp.MustCompile(`^\s*(\{|\[\s*[{\["])`)
	yamlStart = regexp.MustCompile(`^\s*(---\s|- |[A-Za-z_@"'][\w"'.@-]*:\s)`)
)

// yamlList matches a top-level field that is a list.
var yamlList = regexp.MustCompile(`(?m)^([A-Za-z_]\w*):\r?\n *- `)

// export is a JSON or YAML file. The zero value is any other file.
type export struct {
	format string
	start  []byte
}

// exportOf identifies a file by its first bytes.
func exportOf(start []byte) export {
	switch {
	case jsonStart.Match(start):
		return export{"JSON", bytes.Clone(start)}
	case yamlStart.Match(start):
		return export{"YAML", bytes.Clone(start)}
	}
	return export{}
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
	file := shell.Join(name)
	if name == StandardInput {
		file = "FILE"
	}
	var commands string
	if e.format == "JSON" {
		commands = fmt.Sprintf("jq -c '%s' %s", jsonRecordPath(e.start), file)
	} else {
		commands = fmt.Sprintf("yq -o=json -I=0 '%s' %s  # with the Go yq (mikefarah/yq)\n"+
			"  yq -c '%[1]s' %[2]s  # with the Python yq (kislyuk/yq)", yamlRecordPath(e.start), file)
	}
	return fmt.Errorf("%s is a %s export that does not have one log record on each line. To extract the records, run:\n  %s\n"+
		"Pipe the output to --pushes -. If the records are in another field, change the path", name, e.format, commands)
}

func yamlRecordPath(start []byte) string {
	start = bytes.TrimSpace(bytes.TrimPrefix(bytes.TrimSpace(start), []byte("---")))
	if bytes.HasPrefix(start, []byte("- ")) {
		return ".[]"
	}
	if field := yamlList.FindSubmatch(start); field != nil {
		return "." + string(field[1]) + "[]"
	}
	return "."
}
