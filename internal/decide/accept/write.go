package accept

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/results/reason"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// removals are the outcomes that no request to a port escapes, so a list of requests would narrow nothing.
var removals = []result.OutcomeReason{dataplane.NoSuchHost, dataplane.NoServicePort}

// Cover adds the narrowest entries for the results that are not accepted yet, and reports whether there were any.
// fails selects the changed requests that fail the check.
func (f *File) Cover(d *result.Diff, fails func(*result.CallChange) bool, paths Paths) bool {
	if slices.ContainsFunc(d.Gaps, func(g result.Gap) bool { return g.Blocking() && effect.IsFailedDownload(g) }) {
		return false // a retry will give other results
	}
	groups, allowed, routes, added := d.ClientsByGroup(), allowedByCall(d), newRoutes(d), &File{}
	causes := &causeSet{ids: map[string]bool{}}
	for i := range d.Calls {
		if c := &d.Calls[i]; c.Accepted == nil && isAcceptable(c) && fails(c) {
			added.Requests = append(added.Requests, entriesFor(d, c, groups[c.ClientGroup], allowed[i], routes[hostOf(c)])...)
			causes.add(causesOf(d, c))
		}
	}
	for _, u := range unanalyzedOf(d, paths) {
		if *u.accepted == nil && u.gap.Code != reason.UndecidedCode {
			added.Unanalyzed = append(added.Unanalyzed, u.entry())
		}
	}
	for i := range d.Gone {
		if gone := &d.Gone[i]; gone.WithoutProxy > 0 && gone.Accepted == nil {
			added.WithoutProxy = append(added.WithoutProxy, Name{Text: gone.WorkloadName()})
			causes.add(gone.Inputs)
		}
	}
	for _, w := range d.Unenrolled {
		if w.Accepted == nil {
			added.WithoutProxy = append(added.WithoutProxy, Name{Text: w.Name})
			causes.add(nil)
		}
	}
	added.Growth = growthEntries(d, causes)
	added.subtract(f)
	f.Requests, f.Unanalyzed = append(f.Requests, added.Requests...), append(f.Unanalyzed, added.Unanalyzed...)
	f.WithoutProxy = append(f.WithoutProxy, added.WithoutProxy...)
	f.Growth = append(f.Growth, added.Growth...)
	f.Edits = without(append(f.Edits, causes.edits(d)...), nil)
	return !added.Empty()
}

// entriesFor returns an entry for each port of a result, and for each set of its clients that keep the same access.
func entriesFor(d *result.Diff, c *result.CallChange, group result.ClientGroup, allowed map[string]string, routes []string) []Request {
	var entries []Request
	samples, clients := map[int][]string{}, map[string][]string{}
	for _, r := range requestsOf(c) {
		for _, method := range orAny(r.Methods) {
			samples[r.Port] = append(samples[r.Port], sampleOf(c, &r.Call, method))
		}
	}
	for _, client := range orAny(group.Clients) {
		clients[allowed[client]] = append(clients[allowed[client]], client)
	}
	for _, port := range slices.Sorted(maps.Keys(samples)) {
		for _, access := range slices.Sorted(maps.Keys(clients)) {
			r := Request{
				Host: hostOf(c), Port: port, From: clients[access], Backend: routedBackend(c), Outcome: outcomeOf(d, c), Allowed: access,
				Only: slices.Compact(slices.Sorted(slices.Values(samples[port]))), NewRoutes: routes,
			}
			if len(clients) == 1 {
				r.From = clientsOfEntry(d, c, group)
			}
			if r.Backend == "" && slices.Contains(removals, c.After.Reason) {
				r.Only = nil
			}
			if slices.ContainsFunc(r.From, isInvalidClient) {
				r.From = nil
			}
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

// Marshal returns the text of the file.
func (f *File) Marshal() ([]byte, error) {
	texts := func(names []Name) (list []any) {
		for _, name := range names {
			if name.Message != "" || name.Field != "" || name.Digest != "" {
				list = append(list, name)
			} else {
				list = append(list, name.Text)
			}
		}
		return list
	}
	var text strings.Builder
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	encoder.CompactSeqIndent()
	err := encoder.Encode(struct {
		APIVersion   string    `yaml:"apiVersion"`
		Kind         string    `yaml:"kind"`
		Reason       string    `yaml:"reason"`
		Environments []any     `yaml:"environments,omitempty,flow"`
		Inputs       []any     `yaml:"inputs,omitempty,flow"`
		Requests     []Request `yaml:"requests,omitempty"`
		Unanalyzed   []any     `yaml:"unanalyzed,omitempty"`
		WithoutProxy []any     `yaml:"withoutProxy,omitempty"`
		Rejected     []any     `yaml:"rejected,omitempty"`
		Growth       []Growth  `yaml:"growth,omitempty"`
		Ceilings     []Ceiling `yaml:"ceilings,omitempty"`
		Edits        []Edit    `yaml:"edits,omitempty"`
	}{
		f.version(), kind, f.Reason, texts(f.Environments), texts(f.Inputs),
		f.Requests, texts(f.Unanalyzed), texts(f.WithoutProxy), texts(f.Rejected), f.Growth, f.Ceilings, f.Edits,
	})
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
	stem := slashpath.Join(dir, slug(f.Reason))
	for n, name := 2, stem+".yaml"; ; n, name = n+1, fmt.Sprintf("%s-%d.yaml", stem, n) {
		switch _, err := os.Lstat(name); {
		case errors.Is(err, fs.ErrNotExist):
			return name, userfile.WatchNew(name).Write(text, 0o666)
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
