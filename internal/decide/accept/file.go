// Package accept lets a team sign off a change that is meant to break requests, or that cannot be analyzed.
//
// Each accepted change is one AcceptedChange file. A file counts only in the comparison that adds or edits it, so an
// old file cannot hide a later failure. Apply marks the results that the files cover, and package gate ignores those.
package accept

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/mesh-audit/mesh-audit/audit/load"
	"github.com/mesh-audit/mesh-audit/audit/result"
)

const kind = "AcceptedChange"

// File is one accepted change.
type File struct {
	Name     string // as it appears in reports
	Reason   string
	Requests []Request
	// Unanalyzed names resources, files or limitations whose effect may remain unknown.
	Unanalyzed []Name
	// WithoutProxy names workloads that may keep running without a proxy.
	WithoutProxy []Name
}

// Request covers the requests to a host. Every other field that is set narrows it.
type Request struct {
	Host   string `yaml:"host"`
	Port   int    `yaml:"port,omitempty"`
	Path   string `yaml:"path,omitempty"` // a prefix
	Method string `yaml:"method,omitempty"`
	From   string `yaml:"from,omitempty"` // NAMESPACE/NAME of a workload or gateway, or NAMESPACE/*
	// Backend is the host that answered before the change. It separates a default route from the other routes under its prefix.
	Backend string `yaml:"backend,omitempty"`
	Line    int    `yaml:"-"`
}

// Name is an entry that consists of one string.
type Name struct {
	Text string
	Line int
}

// Parse reads the text of an AcceptedChange file. An error starts with the file and line.
func Parse(name string, text []byte) (*File, error) {
	f := &File{Name: name}
	root, err := onlyDocument(text)
	if err == nil {
		err = f.parse(root)
	}
	if err != nil {
		return nil, fmt.Errorf("%s:%w", name, err)
	}
	return f, nil
}

func errorAt(line int, format string, args ...any) error {
	return fmt.Errorf("%d: %s", max(line, 1), fmt.Sprintf(format, args...))
}

func onlyDocument(text []byte) (root *yaml.Node, err error) {
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	for {
		var document yaml.Node
		switch err := decoder.Decode(&document); {
		case errors.Is(err, io.EOF) && root == nil:
			return nil, errorAt(1, "the file is empty. To create it, run diff with --accept REASON")
		case errors.Is(err, io.EOF):
			return root, nil
		case err != nil:
			line, reason := load.SyntaxError(err)
			return nil, errorAt(line, "not valid YAML: %s", reason)
		case document.Content[0].Tag == "!!null":
		case root != nil:
			return nil, errorAt(document.Content[0].Line, "the file must contain only one YAML document")
		default:
			root = document.Content[0]
		}
	}
}

// fieldsOf returns the values of a mapping by key.
func fieldsOf(node *yaml.Node, valid ...string) (map[string]*yaml.Node, error) {
	if node = cmp.Or(node.Alias, node); node.Kind != yaml.MappingNode {
		return nil, errorAt(node.Line, "expected a mapping with the keys %s", strings.Join(valid, ", "))
	}
	fields := map[string]*yaml.Node{}
	for pair := range slices.Chunk(node.Content, 2) {
		switch key := pair[0]; {
		case !slices.Contains(valid, key.Value):
			return nil, errorAt(key.Line, "unknown key %.60q. Valid keys: %s", key.Value, strings.Join(valid, ", "))
		case fields[key.Value] != nil:
			return nil, errorAt(key.Line, "%s is set more than once", key.Value)
		default:
			fields[key.Value] = cmp.Or(pair[1].Alias, pair[1])
		}
	}
	return fields, nil
}

// textOf returns a scalar without surrounding spaces, or "" for any other node.
func textOf(node *yaml.Node) string {
	if node == nil || node.Kind != yaml.ScalarNode || node.Tag == "!!null" {
		return ""
	}
	return strings.TrimSpace(node.Value)
}

func (f *File) parse(root *yaml.Node) error {
	fields, err := fieldsOf(root, "apiVersion", "kind", "reason", "requests", "unanalyzed", "withoutProxy")
	if err != nil {
		return err
	}
	line := func(key string) int { return cmp.Or(fields[key], root).Line }
	switch f.Reason = strings.Join(strings.Fields(textOf(fields["reason"])), " "); {
	case textOf(fields["apiVersion"]) != result.APIVersion:
		return errorAt(line("apiVersion"), "apiVersion must be %s", result.APIVersion)
	case textOf(fields["kind"]) != kind:
		return errorAt(line("kind"), "kind must be %s", kind)
	case f.Reason == "":
		return errorAt(line("reason"), "reason must explain why the change is intended")
	}
	for _, key := range []string{"requests", "unanalyzed", "withoutProxy"} {
		list := fields[key]
		if list == nil || list.Tag == "!!null" {
			continue
		}
		if list.Kind != yaml.SequenceNode {
			return errorAt(list.Line, "%s must be a list", key)
		}
		for _, item := range list.Content {
			if err := f.add(key, cmp.Or(item.Alias, item)); err != nil {
				return err
			}
		}
	}
	if f.Empty() {
		return errorAt(root.Line, "the file accepts nothing. Add an entry to requests, unanalyzed or withoutProxy")
	}
	return nil
}

// Empty reports whether the file has no entries.
func (f *File) Empty() bool { return len(f.Requests)+len(f.Unanalyzed)+len(f.WithoutProxy) == 0 }

func (f *File) add(key string, item *yaml.Node) error {
	switch name := (Name{textOf(item), item.Line}); {
	case key == "requests":
		r, err := parseRequest(item)
		f.Requests = append(f.Requests, r)
		return err
	case key == "withoutProxy" && !clientPattern.MatchString(name.Text):
		return errorAt(item.Line, "each withoutProxy entry must be NAMESPACE/WORKLOAD or NAMESPACE/*")
	case key == "withoutProxy":
		f.WithoutProxy = append(f.WithoutProxy, name)
	case name.Text == "":
		return errorAt(item.Line, "each unanalyzed entry must be a string, such as KIND/NAMESPACE/NAME or a file path")
	default:
		f.Unanalyzed = append(f.Unanalyzed, name)
	}
	return nil
}

var (
	clientPattern = regexp.MustCompile(`^[a-z0-9-]+/(\*|[^*]+)$|^(kube-apiserver|prometheus)$`)
	hostPattern   = regexp.MustCompile(`^[^\s/:]+$|^[0-9a-f:.]*:[0-9a-f:.]*:[0-9a-f:.]*$`)
	methodPattern = regexp.MustCompile(`^[^\s,*]+$`)
)

func parseRequest(node *yaml.Node) (Request, error) {
	fields, err := fieldsOf(node, "host", "port", "path", "method", "from", "backend")
	if err != nil {
		return Request{}, err
	}
	r := Request{
		Host: strings.ToLower(textOf(fields["host"])), Path: textOf(fields["path"]), Method: textOf(fields["method"]),
		From: textOf(fields["from"]), Backend: strings.ToLower(textOf(fields["backend"])), Line: node.Line,
	}
	port, portErr := strconv.ParseUint(textOf(fields["port"]), 10, 16)
	switch r.Port = int(port); {
	case !hostPattern.MatchString(r.Host):
		err = errorAt(cmp.Or(fields["host"], node).Line, "each request needs a host: a full hostname, without a scheme, port or path")
	case fields["port"] != nil && (portErr != nil || port == 0):
		err = errorAt(fields["port"].Line, "port must be a number from 1 to 65535")
	case fields["path"] != nil && !strings.HasPrefix(r.Path, "/"):
		err = errorAt(fields["path"].Line, "path must be a prefix that starts with /")
	case fields["method"] != nil && !methodPattern.MatchString(r.Method):
		err = errorAt(fields["method"].Line, "method must be one HTTP method, such as POST")
	case fields["backend"] != nil && !hostPattern.MatchString(r.Backend):
		err = errorAt(fields["backend"].Line, "backend must be a full hostname, such as cart.shop.svc.cluster.local")
	case fields["from"] != nil && r.From != "*" && !clientPattern.MatchString(r.From):
		err = errorAt(fields["from"].Line, "from must be NAMESPACE/NAME of a workload or gateway, or NAMESPACE/*")
	}
	return r, err
}
