// Package accept lets a team sign off a change that is meant to break requests, or that cannot be analyzed.
//
// Each accepted change is one AcceptedChange file. A file counts only in the comparison that adds or edits it or, without a Git
// base, with the edits that it records. An old file therefore cannot hide a later failure.
// Apply marks the results that the files cover, and package gate ignores those.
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

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
)

const kind = "AcceptedChange"

// The versions of the format. The second adds the keys "edits" and "growth". For the third, see File.version.
const (
	firstVersion   = "mesh-audit/v1alpha1"
	secondVersion  = "mesh-audit/v1alpha2"
	currentVersion = "mesh-audit/v1alpha3"
)

// version returns the version to write. It is the current one only if the entries need it, because a CI job can run an older release.
func (f *File) version() string {
	hasBase := slices.ContainsFunc(f.Growth, func(g Growth) bool { return g.BaseBytes > 0 })
	hasPotential := slices.ContainsFunc(f.Requests, func(r Request) bool { return slices.Contains(r.From, potentialClients) })
	if len(f.Ceilings) > 0 || hasBase || hasPotential {
		return currentVersion
	}
	return secondVersion
}

// File is one accepted change.
type File struct {
	Name   string // as it appears in reports
	Reason string
	// Environments and Inputs limit the checks that the file applies to; see Scope.
	Environments, Inputs []Name
	Requests             []Request
	// Unanalyzed names resources, files or limitations whose effect may remain unknown.
	Unanalyzed []Name
	// WithoutProxy names workloads that may keep running without a proxy.
	WithoutProxy []Name
	// Rejected names resources that Envoy is predicted to reject. Cover never adds one.
	Rejected []Name
	// Growth covers growth that exceeds a size limit.
	Growth []Growth
	// Ceilings cover any growth up to a size.
	Ceilings []Ceiling
	// Edits identify the reviewed edits behind the other entries.
	Edits []Edit

	shared    bool // its entries might be meant for another environment
	needsEdit bool // nothing but its Edits shows whether it belongs to the change
}

// Request covers the requests to a host. Every other field that is set narrows it.
type Request struct {
	Host   string   `yaml:"host"`
	Port   int      `yaml:"port,omitempty"`
	Path   string   `yaml:"path,omitempty"` // a prefix
	Method string   `yaml:"method,omitempty"`
	From   []string `yaml:"from,omitempty,flow"` // NAMESPACE/NAME of a workload or gateway, or NAMESPACE/*
	// Backend is the host that answered before the change. It separates a default route from the other routes under its prefix.
	Backend string `yaml:"backend,omitempty"`
	// Only, NewRoutes, Outcome and Allowed bind the entry to what was reviewed; see reviewed.go.
	Only      []string `yaml:"only,omitempty,flow"`
	NewRoutes []string `yaml:"newRoutes,omitempty,flow"`
	Outcome   string   `yaml:"outcome,omitempty"`
	Allowed   string   `yaml:"allowed,omitempty"`
	Line      int      `yaml:"-"`
}

// Name is an entry that names one thing.
type Name struct {
	Text string `yaml:"name"`
	// Field limits an unanalyzed entry to one field of a resource.
	Field string `yaml:"field,omitempty"`
	// Message is how earlier releases limited an unanalyzed entry to one cause; see matchesLegacy.
	Message string `yaml:"message,omitempty"`
	// Digest limits an unanalyzed entry to the reviewed version of the input.
	Digest string `yaml:"digest,omitempty"`
	Line   int    `yaml:"-"`
}

// key is equal for entries with the same meaning.
func (r Request) key() string {
	r.Line, r.From, r.Only = 0, slices.Sorted(slices.Values(r.From)), slices.Sorted(slices.Values(r.Only))
	return fmt.Sprintf("%#v", r)
}

func (n Name) key() string { return n.Text + "\n" + n.Field + "\n" + n.Message + "\n" + n.Digest }

// without removes the entries that are known or repeated.
func without[E interface{ key() string }](entries, known []E) []E {
	seen := map[string]bool{}
	for _, e := range known {
		seen[e.key()] = true
	}
	return slices.DeleteFunc(entries, func(e E) bool {
		repeated := seen[e.key()]
		seen[e.key()] = true
		return repeated
	})
}

// subtract removes the entries that another file has.
func (f *File) subtract(other *File) {
	f.Requests, f.Unanalyzed = without(f.Requests, other.Requests), without(f.Unanalyzed, other.Unanalyzed)
	f.WithoutProxy, f.Rejected = without(f.WithoutProxy, other.WithoutProxy), without(f.Rejected, other.Rejected)
	f.Growth = without(f.Growth, other.Growth)
	f.Ceilings = without(f.Ceilings, other.Ceilings)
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
	lists := []string{"environments", "inputs", "requests", "unanalyzed", "withoutProxy", "rejected", "growth", "ceilings", "edits"}
	fields, err := fieldsOf(root, append([]string{"apiVersion", "kind", "reason"}, lists...)...)
	if err != nil {
		return err
	}
	line := func(key string) int { return cmp.Or(fields[key], root).Line }
	version := textOf(fields["apiVersion"])
	fitsFirstVersion := fields["growth"] == nil && fields["edits"] == nil
	isReadable := version == currentVersion || version == secondVersion || version == firstVersion && fitsFirstVersion
	switch f.Reason = strings.Join(strings.Fields(textOf(fields["reason"])), " "); {
	case !isReadable:
		return errorAt(line("apiVersion"), "apiVersion must be %s", currentVersion)
	case textOf(fields["kind"]) != kind:
		return errorAt(line("kind"), "kind must be %s", kind)
	case f.Reason == "":
		return errorAt(line("reason"), "reason must explain why the change is intended")
	}
	for _, key := range lists {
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
	if f.version() == currentVersion && version != currentVersion {
		return errorAt(line("apiVersion"), "apiVersion must be %s", currentVersion)
	}
	if f.Empty() {
		return errorAt(root.Line, "the file accepts nothing. Add an entry to requests, growth, unanalyzed or withoutProxy")
	}
	return nil
}

// Empty reports whether the file has no entries.
func (f *File) Empty() bool {
	return len(f.Requests)+len(f.Unanalyzed)+len(f.WithoutProxy)+len(f.Rejected)+len(f.Growth)+len(f.Ceilings) == 0
}

func (f *File) add(key string, item *yaml.Node) error {
	name := Name{Text: textOf(item), Line: item.Line}
	switch {
	case key == "requests":
		r, err := parseRequest(item)
		f.Requests = append(f.Requests, r)
		return err
	case key == "growth":
		g, err := parseGrowth(item)
		f.Growth = append(f.Growth, g)
		return err
	case key == "ceilings":
		c, err := parseCeiling(item)
		f.Ceilings = append(f.Ceilings, c)
		return err
	case key == "edits":
		e, err := parseEdit(item)
		f.Edits = append(f.Edits, e)
		return err
	case key == "withoutProxy" && !clientPattern.MatchString(name.Text):
		return errorAt(item.Line, "each withoutProxy entry must be NAMESPACE/WORKLOAD or NAMESPACE/*")
	case key == "unanalyzed" && item.Kind == yaml.MappingNode:
		fields, err := fieldsOf(item, "name", "field", "message", "digest")
		if err != nil {
			return err
		}
		name.Field = textOf(fields["field"])
		name.Text, name.Message, name.Digest = textOf(fields["name"]), textOf(fields["message"]), textOf(fields["digest"])
		for _, key := range []string{"field", "message", "digest"} {
			if fields[key] != nil && textOf(fields[key]) == "" {
				return errorAt(fields[key].Line, "%s must be a non-empty string", key)
			}
		}
	}
	if name.Text == "" {
		return errorAt(item.Line, "each %s entry must be a string that is not empty", key)
	}
	list := map[string]*[]Name{
		"environments": &f.Environments, "inputs": &f.Inputs,
		"unanalyzed": &f.Unanalyzed, "withoutProxy": &f.WithoutProxy, "rejected": &f.Rejected,
	}[key]
	*list = append(*list, name)
	return nil
}

var (
	clientPattern = regexp.MustCompile(`^[a-z0-9-]+/(\*|[^*]+)$|^(kube-apiserver|prometheus)$`)
	hostPattern   = regexp.MustCompile(`^[^\s/:]+$|^[0-9a-f:.]*:[0-9a-f:.]*:[0-9a-f:.]*$`)
	methodPattern = regexp.MustCompile(`^[^\s,*]+$`)
)

func isInvalidClient(name string) bool {
	isGroup := slices.Contains([]string{"*", result.ExternalClients, result.PodsWithoutProxy, potentialClients}, name)
	return !isGroup && !clientPattern.MatchString(name)
}

// textsOf returns the items of a list, or a single value. Anything else yields an empty string.
func textsOf(node *yaml.Node) (texts []string) {
	if node == nil {
		return nil
	}
	if node.Kind != yaml.SequenceNode || len(node.Content) == 0 {
		return []string{textOf(node)}
	}
	for _, item := range node.Content {
		texts = append(texts, textOf(cmp.Or(item.Alias, item)))
	}
	return texts
}

func parseRequest(node *yaml.Node) (Request, error) {
	fields, err := fieldsOf(node, "host", "port", "path", "method", "from", "backend", "only", "newRoutes", "outcome", "allowed")
	if err != nil {
		return Request{}, err
	}
	r := Request{
		Host: strings.ToLower(textOf(fields["host"])), Path: textOf(fields["path"]), Method: textOf(fields["method"]),
		From: textsOf(fields["from"]), Backend: strings.ToLower(textOf(fields["backend"])), Line: node.Line,
		Only: textsOf(fields["only"]), Outcome: textOf(fields["outcome"]), Allowed: textOf(fields["allowed"]),
		NewRoutes: slices.Sorted(slices.Values(textsOf(fields["newRoutes"]))),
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
	case slices.Contains(r.Only, ""):
		err = errorAt(fields["only"].Line, "only must be a list of requests, such as [/api, POST /orders]")
	case slices.Contains(r.NewRoutes, ""):
		err = errorAt(fields["newRoutes"].Line, "newRoutes must be a list of route matches, such as [/app*]")
	case fields["outcome"] != nil && r.Outcome == "", fields["allowed"] != nil && r.Allowed == "":
		err = errorAt(node.Line, "outcome and allowed must be non-empty strings")
	case slices.ContainsFunc(r.From, isInvalidClient):
		err = errorAt(fields["from"].Line, "from must be NAMESPACE/NAME of a workload or gateway, or NAMESPACE/*")
	}
	return r, err
}
