package conform

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sort"
	"strings"

	"github.com/mesh-audit/mesh-audit/conformance/internal/report"
)

// follow compares the complete messages and the request routing.
// It caches only agreement, because a difference can come from istiod's nondeterministic output.
func (r *Runner) follow(input string) (*report.Followed, error) {
	cmd := exec.Command(r.Messages, append(inputFlags(input), "-istio-version", report.IstioRelease)...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	messages, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("messages: %w: %s", err, tail(stderr.String()))
	}
	cached, err := r.cacheFile(input, "messages "+sum(messages))
	if err != nil {
		return nil, err
	}
	if out := readCached[report.Followed](cached); out != nil {
		return out, nil
	}
	out, err := r.compareMessages(input, messages)
	if err != nil {
		return nil, err
	}
	agrees := len(out.Differences) == 0 && !unexplained(out.Messages)
	if cached == "" || !agrees {
		return out, nil
	}
	encoded, err := json.Marshal(out)
	if err != nil {
		return nil, err
	}
	return out, writeAside(cached, encoded)
}

// compareMessages runs the judge up to Confirm times. A message is equal if any run produces it.
func (r *Runner) compareMessages(input string, messages []byte) (*report.Followed, error) {
	predicted, err := os.CreateTemp("", "messages-*.json")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.Remove(predicted.Name()) }()
	_, err = predicted.Write(messages)
	err = errors.Join(err, predicted.Close())
	if err != nil {
		return nil, err
	}
	out, err := r.followOnce(input, predicted.Name())
	for n := 1; err == nil && n < r.Confirm && unexplained(out.Messages); n++ {
		var again *report.Followed
		if again, err = r.followOnce(input, predicted.Name()); err == nil {
			out.Messages.Again(again.Messages)
		}
	}
	return out, err
}

func (r *Runner) followOnce(input, predicted string) (*report.Followed, error) {
	answer, err := r.ask(input, "-messages", predicted)
	if err != nil {
		return nil, err
	}
	out := &report.Followed{}
	return out, json.Unmarshal(answer, out)
}

// reasons are the fields that are known to differ, and why.
var reasons = []struct{ field, why string }{
	{"requestHeadersToAdd[].header.value", "headers of providers may be secrets: the plugin keeps their length only"},
	{"localJwks.inlineString", "key sets that istiod fetches are not known: the plugin has their length only"},
}

// reasonFor is why a field is known to differ; empty: it is not.
func reasonFor(path string) string {
	for _, r := range reasons {
		if strings.HasSuffix(path, r.field) {
			return r.why
		}
	}
	return ""
}

// unexplained reports that a message differs for no known reason: then istiod may make
// it now so, now otherwise.
func unexplained(m *report.Messages) bool {
	if m == nil {
		return false
	}
	for _, fields := range m.Different {
		for path := range fields {
			if reasonFor(path) == "" {
				return true
			}
		}
	}
	return false
}

// leastWhole is the share of proxies with nothing but equal messages, and of equal
// messages of each type, that is asked for.
const leastWhole = 0.99

// followed adds up the meshes.
type followed struct {
	report.Followed
	differing map[string]int // proxies, by mesh
}

func (f *followed) add(res *Result) {
	if res.Followed == nil {
		return
	}
	if f.differing == nil {
		f.differing = map[string]int{}
	}
	mesh := short(res.Mesh)
	proxies := map[string]bool{}
	named := *res.Followed
	if m := named.Messages; m != nil {
		different := map[string]map[string]string{}
		for id, fields := range m.Different {
			proxies[id[:strings.IndexByte(id, ' ')]] = true
			different[mesh+" "+id] = fields
		}
		named.Messages = &report.Messages{Proxies: m.Proxies, Counts: m.Counts, Different: different}
	}
	for i, d := range named.Differences {
		named.Differences[i] = mesh + " " + d
	}
	f.Add(&named)
	f.differing[mesh] = len(proxies)
}

// PrintWhole says in how far whole messages are equal, and lists the fields that are
// not, each with one example, and the calls that are led elsewhere. It reports whether
// a bar is missed.
func (s *Summary) PrintWhole(w io.Writer) (missed bool) {
	m := s.followed.Messages
	if m == nil {
		return false
	}
	differing, byType := 0, map[string]int{}
	for _, n := range s.followed.differing {
		differing += n
	}
	fields := map[string][]string{}
	for id, of := range m.Different {
		words := strings.SplitN(id, " ", 4) // mesh, proxy, type, name
		byType[words[2]]++
		for path, values := range of {
			fields[words[2]+" "+path] = append(fields[words[2]+" "+path], id+": "+values)
		}
	}
	share := 1 - float64(differing)/float64(max(m.Proxies, 1))
	fmt.Fprintf(w, "whole messages: all equal on %.2f%% of %d proxies", 100*share, m.Proxies)
	missed = share < leastWhole
	for _, t := range report.Types {
		if n := m.Counts[t]; n > 0 {
			equal := 1 - float64(byType[t])/float64(n)
			fmt.Fprintf(w, ", %s %.2f%% of %d", t, 100*equal, n)
			missed = missed || equal < leastWhole
		}
	}
	fmt.Fprintln(w)
	var paths []string
	for path := range fields {
		paths = append(paths, path)
	}
	sort.Slice(paths, func(i, j int) bool { return len(fields[paths[i]]) > len(fields[paths[j]]) })
	for _, path := range paths {
		sort.Strings(fields[path])
		fmt.Fprintf(w, "  %4d  %s\n", len(fields[path]), path)
		if why := reasonFor(path); why != "" {
			fmt.Fprintf(w, "        %s\n", why)
		} else {
			fmt.Fprintf(w, "        %s\n", fields[path][0])
		}
	}
	fmt.Fprintf(w, "calls: %d of %d proxies led as Istio's simulation leads them, %d elsewhere\n", s.followed.Calls.Calls-len(s.followed.Differences), s.followed.Proxies, len(s.followed.Differences))
	for _, d := range s.followed.Differences {
		fmt.Fprintln(w, " ", d)
	}
	return missed || len(s.followed.Differences) > 0
}
