package accept

import (
	"bytes"
	"io/fs"
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

func isAccepted(entry Name, gap result.Gap, inputs ...result.Input) bool {
	d := &result.Diff{Gaps: []result.Gap{gap}, Inputs: inputs}
	Apply(d, []*File{{Unanalyzed: []Name{entry}}}, strings.Clone)
	return d.Gaps[0].Accepted != nil
}

// The messages start as those of release 6b97970a do.
func TestStoredMessagesSurviveRewording(t *testing.T) {
	cart := result.Ref{Kind: "Service", Namespace: "shop", Name: "cart"}
	subset := Name{Text: "Service/shop/cart", Message: "a DestinationRule changes the labels of this Service's subset v10."}
	network := Name{Text: "network east changes in meshNetworks, which affects requests to clusters that are not in the input."}
	trial := Name{Text: "The change affects proxies outside namespace shop (there is no verdict (" + network.Text + "))"}
	policies := Name{Text: "cannot list networkpolicies.networking.k8s.io: forbidden"}
	for name, c := range map[string]struct {
		entry Name
		gap   result.Gap
		want  bool
	}{
		"same facts": {subset, effect.Unknown("remote-subset", cart,
			effect.Problem("reworded %s %s", "v10", effect.Wording("advice"))), true},
		"other subset": {subset, effect.Unknown("remote-subset", cart,
			effect.Problem("reworded %s", "v1")), false},
		"other cause": {subset, effect.Unknown("remote-tls-mode", cart,
			effect.Problem("reworded")), false},
		"no object": {network, effect.Unknown("mesh-networks", result.Ref{},
			effect.Problem("reworded %s", "east")), true},
		"other network": {network, effect.Unknown("mesh-networks", result.Ref{},
			effect.Problem("reworded %s", "west")), false},
		"quoted message": {trial, effect.Unknown("mesh-networks", result.Ref{},
			effect.Problem("reworded %s", "east")), false},
		"unread kind": {policies, result.Gap{Kind: result.Unread, Object: result.Ref{Kind: "NetworkPolicy"}}, true},
		"other kind":  {policies, result.Gap{Kind: result.Unread, Object: result.Ref{Kind: "Pod"}}, false},
	} {
		if got := isAccepted(c.entry, c.gap); got != c.want {
			t.Errorf("%s: accepted is %t", name, got)
		}
	}
}

func TestGapWithoutObjectDependsOnTheEdits(t *testing.T) {
	gap := effect.Unknown("search-limit", result.Ref{},
		effect.Problem("%s", "cart:80"))
	edit := func(kind, digest string, fields ...result.FieldChange) result.Input {
		return result.Input{Kind: result.InputObject, Head: result.Ref{Kind: kind, Name: "cart"}, Digest: digest, Fields: fields}
	}
	reviewed := edit("VirtualService", "1")
	entry := unanalyzedOf(&result.Diff{Gaps: []result.Gap{gap}, Inputs: []result.Input{reviewed}}, strings.Clone)[0].entry()
	scaled := edit("Deployment", "1", result.FieldChange{Path: "spec.replicas", Before: "1", After: "2"})
	if entry.Text != "search-limit" || !isAccepted(entry, gap, reviewed, scaled) || isAccepted(entry, gap, edit("VirtualService", "2")) {
		t.Errorf("%+v does not cover exactly the reviewed edit", entry)
	}
}

// Renaming a code would void the acceptance files that depend on it.
func TestStoredCodesAreStillReported(t *testing.T) {
	unused, root := maps.Clone(storedPhrases), os.DirFS("../../..")
	delete(unused, "traffic-idle-client") // see UpgradeIdleClients
	for _, pattern := range []string{"internal/*/*.go", "internal/*/*/*.go", "internal/*/*/*/*.go"} {
		names, _ := fs.Glob(root, pattern) // the patterns are valid
		for _, name := range names {
			if strings.HasSuffix(name, "_test.go") || strings.Contains(name, "/accept/") {
				continue
			}
			text, _ := fs.ReadFile(root, name) // its codes then count as unused
			maps.DeleteFunc(unused, func(code result.GapCode, _ string) bool { return bytes.Contains(text, []byte(`"`+code+`"`)) })
		}
	}
	if len(unused) > 0 {
		t.Errorf("no gap has these codes: %v", unused)
	}
}
