package accept

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"

	"github.com/mesh-audit/mesh-audit/audit/calls"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/shared/userfile"
)

// maxEntries limits the entries for one result, so that a reviewer can still read the file. Beyond it, entries get wider.
const maxEntries = 20

// removals are the outcomes that no client escapes, so a long list of clients would narrow nothing.
var removals = []result.OutcomeReason{dataplane.NoSuchHost, dataplane.NoServicePort, dataplane.NoEndpoints}

const maxNamedClients = 3

// Cover adds the narrowest entries for the results that are not accepted yet, and reports whether there were any.
// fails selects the changed requests that fail the check.
func (f *File) Cover(d *result.Diff, fails func(*result.CallChange) bool, paths Paths) bool {
	groups, seen, before := d.ClientsByGroup(), map[any]bool{}, fmt.Sprint(*f)
	for _, r := range f.Requests {
		seen[r] = true
	}
	for _, name := range slices.Concat(f.Unanalyzed, f.WithoutProxy) {
		seen[name] = true
	}
	isNew := func(entry any) bool {
		defer func() { seen[entry] = true }()
		return !seen[entry]
	}
	for i := range d.Calls {
		if c := &d.Calls[i]; c.Accepted == nil && isAcceptable(c) && fails(c) {
			for _, r := range entriesFor(c, groups[c.ClientGroup].Patterns) {
				if isNew(r) {
					f.Requests = append(f.Requests, r)
				}
			}
		}
	}
	for _, u := range unanalyzedOf(d, paths) {
		if name := (Name{Text: u.names[0]}); *u.accepted == nil && isNew(name) {
			f.Unanalyzed = append(f.Unanalyzed, name)
		}
	}
	for i := range d.Gone {
		if gone := &d.Gone[i]; gone.WithoutProxy > 0 && gone.Accepted == nil && isNew(Name{Text: gone.WorkloadName()}) {
			f.WithoutProxy = append(f.WithoutProxy, Name{Text: gone.WorkloadName()})
		}
	}
	f.Requests = withoutRedundant(f.Requests)
	return fmt.Sprint(*f) != before
}

// withoutRedundant removes the entries that a wider entry includes.
func withoutRedundant(entries []Request) []Request {
	byHost := map[string][]Request{}
	for _, r := range entries {
		byHost[r.Host] = append(byHost[r.Host], r)
	}
	return slices.DeleteFunc(entries, func(r Request) bool {
		return slices.ContainsFunc(byHost[r.Host], func(wide Request) bool {
			return wide != r && wide.Port == r.Port && strings.HasPrefix(r.Path, wide.Path) &&
				(wide.Backend == "" || wide.Backend == r.Backend) && (wide.Method == "" || wide.Method == r.Method) &&
				matchesClient(wide.From, r.From)
		})
	})
}

func entriesFor(c *result.CallChange, patterns []string) (entries []Request) {
	var requests []Request
	for _, widen := range []func(*Request){
		func(*Request) {}, func(r *Request) { r.Method = "" }, func(r *Request) { r.Method, r.Path = "", firstSegment(r.Path) },
		func(r *Request) { r.Method, r.Path = "", "" },
	} {
		if requests = distinctRequests(c, widen); len(requests) <= maxEntries {
			break
		}
	}
	if len(patterns) > maxNamedClients && slices.Contains(removals, c.After.Reason) {
		patterns = nil
	}
	backend := routedBackend(c)
	for _, from := range fromPatterns(patterns) {
		for _, r := range requests {
			r.From, r.Backend = from, backend
			entries = append(entries, r)
		}
	}
	return entries
}

// routedBackend returns a host that answered before the change, or "" if the requested host itself did.
func routedBackend(c *result.CallChange) string {
	if len(c.Before.AnsweredBy) == 0 || answeredBefore(c, hostOf(c)) {
		return ""
	}
	if backend := strings.ToLower(c.Before.AnsweredBy[0].Service); hostPattern.MatchString(backend) && !strings.Contains(backend, "*") {
		return backend
	}
	return ""
}

func distinctRequests(c *result.CallChange, widen func(*Request)) (requests []Request) {
	seen := map[Request]bool{}
	for _, affected := range requestsOf(c) {
		for _, method := range orAny(affected.Methods) {
			r := Request{Host: hostOf(c), Port: affected.Port, Path: prefixOf(affected.Path), Method: method}
			if affected.Protocol == "grpc" || affected.Protocol == "grpcs" {
				r.Method = ""
			}
			if widen(&r); !seen[r] {
				seen[r], requests = true, append(requests, r)
			}
		}
	}
	return withoutRedundant(requests)
}

// prefixOf removes the parts of a simulated path that stand for anything. It returns "" if nothing remains.
func prefixOf(path string) string {
	path, _, _ = strings.Cut(path, "?")
	if i := strings.Index(path+"/", "/"+calls.Anything+"/"); i >= 0 {
		path = path[:i+1]
	}
	if path = strings.TrimSpace(path); path == "/" {
		return ""
	}
	return path
}

func firstSegment(path string) string {
	if segment, _, nested := strings.Cut(strings.TrimPrefix(path, "/"), "/"); nested {
		return "/" + segment + "/"
	}
	return path
}

// fromPatterns returns the values of "from" that cover the clients. The empty value covers all.
func fromPatterns(patterns []string) []string {
	if slices.ContainsFunc(patterns, func(p string) bool { return !clientPattern.MatchString(p) }) {
		return orAny(nil)
	}
	if len(patterns) > maxEntries {
		namespaces := make([]string, len(patterns))
		for i, pattern := range patterns {
			namespace, _, _ := strings.Cut(pattern, "/")
			namespaces[i] = namespace + "/*"
		}
		if patterns = slices.Compact(namespaces); len(patterns) > maxEntries {
			patterns = nil
		}
	}
	return orAny(patterns)
}

// Marshal returns the text of the file, with one line for each entry.
func (f *File) Marshal() ([]byte, error) {
	texts := func(names []Name) (list []string) {
		for _, name := range names {
			list = append(list, name.Text)
		}
		return list
	}
	requests := make([]*yaml.Node, len(f.Requests))
	for i, r := range f.Requests {
		requests[i] = &yaml.Node{}
		if err := requests[i].Encode(r); err != nil {
			return nil, err
		}
		requests[i].Style = yaml.FlowStyle
	}
	var text strings.Builder
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	encoder.CompactSeqIndent()
	err := encoder.Encode(struct {
		APIVersion   string       `yaml:"apiVersion"`
		Kind         string       `yaml:"kind"`
		Reason       string       `yaml:"reason"`
		Requests     []*yaml.Node `yaml:"requests,omitempty"`
		Unanalyzed   []string     `yaml:"unanalyzed,omitempty"`
		WithoutProxy []string     `yaml:"withoutProxy,omitempty"`
	}{result.APIVersion, kind, f.Reason, requests, texts(f.Unanalyzed), texts(f.WithoutProxy)})
	return []byte(text.String()), errors.Join(err, encoder.Close())
}

// Write creates the file in a directory, under a new name that comes from the reason. It returns the path.
func (f *File) Write(dir string) (string, error) {
	text, err := f.Marshal()
	if err == nil {
		err = os.MkdirAll(dir, 0o777)
	}
	if err != nil {
		return "", err
	}
	stem := filepath.Join(dir, slug(f.Reason))
	for n, name := 2, stem+".yaml"; ; n, name = n+1, fmt.Sprintf("%s-%d.yaml", stem, n) {
		switch _, err := os.Lstat(name); {
		case errors.Is(err, fs.ErrNotExist):
			return name, userfile.WriteBytes(name, text, 0o666)
		case err != nil:
			return "", err
		}
	}
}

// slug returns the first words of a reason as a portable file name.
func slug(reason string) string {
	const maxLength = 60
	words := strings.FieldsFunc(strings.ToLower(reason), func(r rune) bool {
		return r > unicode.MaxASCII || !unicode.IsLetter(r) && !unicode.IsDigit(r)
	})
	name := strings.Join(words, "-")
	if len(name) > maxLength {
		if name = name[:maxLength]; strings.Contains(name, "-") {
			name = name[:strings.LastIndexByte(name, '-')]
		}
	}
	if name == "" {
		return "change"
	}
	return name
}
