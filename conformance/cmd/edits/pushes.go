package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/mesh-audit/mesh-audit/conformance/internal/report"
)

const (
	// bytesTolerance is the percentage by which the total size of a push can differ from istiod's.
	bytesTolerance = 2
	// requiredPushes is the percentage of random edits whose push must match.
	requiredPushes = 93
)

// withGateways returns a completed copy of a mesh for comparing pushes. Otherwise, only the plugin
// would count the pods that istiod deploys for the Gateway API.
func (o *options) withGateways(file string) (string, error) {
	if !o.pushes {
		return file, nil
	}
	text, err := exec.Command(o.plugin, "complete", "-q", "--istio-version", report.IstioRelease, "-f", file).Output()
	if err != nil {
		return "", fmt.Errorf("plugin: %w", err)
	}
	completed := filepath.Join(o.work, "base", filepath.Base(file)) // the name selects the edits
	err = os.MkdirAll(filepath.Dir(completed), 0o700)
	if err != nil {
		return "", err
	}
	return completed, os.WriteFile(completed, text, 0o600)
}

// comparePushes tells where the predicted push is not what the judge's server
// sends to its connections when base becomes head.
func (o *options) comparePushes(base, head string) ([]string, error) {
	want, err := o.askPushes(base, head)
	if err != nil {
		if strings.Contains(err.Error(), "refused by Istio's validation") {
			return nil, errRefused
		}
		return nil, err
	}
	d, err := o.diff(base, head)
	if err != nil {
		return nil, err
	}
	sent := volumeOf(want)
	if sent.matches(volume{d.Push.Proxies, d.Push.Bytes}) {
		return nil, nil
	}
	lines := []string{fmt.Sprintf("  istiod sends %d bytes to %d proxies, the plugin predicts %d bytes to %d",
		sent.bytes, sent.proxies, d.Push.Bytes, d.Push.Proxies)}
	for i := range want.Proxies {
		p := &want.Proxies[i]
		one, err := o.diff(base, head, "-n", p.Namespace, p.Name)
		if err != nil {
			return nil, err
		}
		lines = append(lines, one.unlike(p)...)
	}
	return lines, nil
}

func (o *options) askPushes(base, head string) (*report.Pushes, error) {
	out := filepath.Join(o.work, "pushed.json")
	if err := o.runJudge("-f", base, "-then", head, "-o", out); err != nil {
		return nil, err
	}
	p := &report.Pushes{}
	return p, readJSON(out, p)
}

func readJSON(file string, into any) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

// volume is the number of proxies that receive a push, and its total size.
type volume struct {
	proxies int
	bytes   int64
}

func volumeOf(pushes *report.Pushes) (total volume) {
	for i := range pushes.Proxies {
		for _, sent := range pushes.Proxies[i].Sent {
			total.bytes += int64(sent.Bytes)
		}
		if len(pushes.Proxies[i].Sent) > 0 {
			total.proxies++
		}
	}
	return total
}

func (v volume) matches(predicted volume) bool {
	difference := max(predicted.bytes-v.bytes, v.bytes-predicted.bytes)
	return predicted.proxies == v.proxies && 100*difference <= bytesTolerance*v.bytes
}

// reportPushes prints the share of pushes that match, and reports whether it is high enough.
func reportPushes(t tally) bool {
	if t.done == 0 {
		return false
	}
	matching := t.done - t.wrong
	fmt.Printf("Istio %s: %.1f%% of the pushes reach the same number of proxies, with total bytes within %d%% (%d%% required)\n",
		report.IstioRelease, 100*float64(matching)/float64(t.done), bytesTolerance, requiredPushes)
	return 100*matching >= requiredPushes*t.done
}

// unlike compares the push of the one proxy that d is about.
func (d *diffReport) unlike(want *report.PushedProxy) []string {
	have := map[string]bool{}
	for _, in := range d.Push.Inputs {
		for xdsType, n := range in.Proxies {
			if n > 0 {
				have[xdsType] = true
			}
		}
	}
	var lines []string
	bytes := int64(0)
	for _, xdsType := range report.Types {
		sent, is := want.Sent[xdsType]
		bytes += int64(sent.Bytes)
		switch {
		case is && !have[xdsType]:
			lines = append(lines, fmt.Sprintf("  %s/%s: istiod sends %s, the plugin says it does not", want.Namespace, want.Name, xdsType))
		case !is && have[xdsType]:
			lines = append(lines, fmt.Sprintf("  %s/%s: istiod does not send %s", want.Namespace, want.Name, xdsType))
		}
	}
	if len(lines) == 0 && bytes != d.Push.Bytes {
		var parts []string
		for _, xdsType := range report.Types {
			if sent, is := want.Sent[xdsType]; is {
				parts = append(parts, fmt.Sprintf("%s %d of %d", xdsType, sent.Bytes, sent.Count))
			}
		}
		lines = append(lines, fmt.Sprintf("  %s/%s: istiod sends %d bytes (%s), the plugin says %d", want.Namespace, want.Name, bytes, strings.Join(parts, ", "), d.Push.Bytes))
	}
	return lines
}
