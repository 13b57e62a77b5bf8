package plugin_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// placedEdit is an edit of one service in a directory of libraryRepository.
type placedEdit struct {
	directory, name string
	edit            serviceEdit
}

// libraryChange returns the two revisions of some edits.
func libraryChange(settings string, edits ...placedEdit) []repository {
	base := repository{".mesh-audit.yaml": settings, "shared/namespace.yaml": meshtest.Namespaces("books") + publicGateway}
	for i, name := range commentEnvironments {
		base[name+"/clients.yaml"] = meshtest.Workload{Name: "books/reader", Replicas: 1 + 2*i}.String()
	}
	head := repository{}
	for _, e := range edits {
		before, after := e.edit(e.name)
		base[e.directory+"/"+e.name+".yaml"] = "# " + e.name + "\n" + before
		head[e.directory+"/"+e.name+".yaml"] = "# " + e.name + "\n" + after
	}
	return []repository{base, base.with(head)}
}

// overlaysChange breaks one route in a base that three overlays move to their own namespaces, and has a second fault in dev.
func overlaysChange() []repository {
	app := bookService("desk", "localhost") + bookService("kiosk", "desk")
	base := repository{
		".mesh-audit.yaml":        "fail-on: [lost, unreachable]\ninject: all\nenvironments:\n",
		"base/kustomization.yaml": "resources: [app.yaml, route.yaml]\n", "base/app.yaml": app, "base/route.yaml": routeTo("desk", "", "1s"),
		"dev/extra.yaml": bookService("vault", "localhost") + bookService("clerk", "vault"),
	}
	for _, name := range commentEnvironments {
		base[".mesh-audit.yaml"] += fmt.Sprintf("  %s: {kustomize: %[1]s}\n", name)
		base[name+"/kustomization.yaml"] = "namespace: books-" + name + "\nresources:\n- ../base\n"
	}
	base["dev/kustomization.yaml"] += "- extra.yaml\n"
	return []repository{base, base.with(repository{
		"base/route.yaml": routeTo("desk", "subset: v9", "1s"), "dev/extra.yaml": base["dev/extra.yaml"] + closingPolicy("vault"),
	})}
}

// deniedDependency adds a client, which a policy of each environment denies.
func deniedDependency(policies map[string]string) []repository {
	revisions := libraryChange(commentSettings, placedEdit{"shared", "desk", func(name string) (string, string) {
		server := bookService(name, "localhost")
		return server + bookService("kiosk", "localhost"), server + bookService("kiosk", name+".books")
	}})
	for i := range revisions {
		for environment, name := range policies {
			revisions[i][environment+"/policy.yaml"] = meshtest.Object("AuthorizationPolicy", "books/"+name,
				"selector: {matchLabels: {app: desk}}, action: DENY, rules: [{from: [{source: {namespaces: [books]}}]}]")
		}
	}
	return revisions
}

func goldenChanges() map[string][]repository {
	in := func(directory string, edit serviceEdit, names ...string) (edits []placedEdit) {
		for _, name := range names {
			edits = append(edits, placedEdit{directory, name, edit})
		}
		return edits
	}
	change := func(settings string, lists ...[]placedEdit) []repository {
		var edits []placedEdit
		for _, list := range lists {
			edits = append(edits, list...)
		}
		return libraryChange(settings, edits...)
	}
	const onlyProd = "fail-on: [lost, unreachable]\nenvironments:\n  prod: {filename: [shared, prod]}\n"
	all := commentSettings
	return map[string][]repository{
		"red-outage-above-unused-hosts": change(all, in("dev", removeService, "atlas", "birch", "cedar"), in("prod", cutOffClient, "desk")),
		"red-outage-above-budget":       change(all, in("dev", addHosts, "vendor", "partner"), in("prod", cutOffClient, "desk")),
		"red-five-outages":              change(onlyProd, in("shared", cutOffClient, "atlas", "birch", "cedar", "delta", "elm")),
		"red-same-edit-in-each-overlay": change(all, in("dev", cutOffClient, "desk"), in("prod", cutOffClient, "desk")),
		"red-new-policies": change(onlyProd,
			in("shared", closeService, "atlas", "birch", "cedar"), in("shared", cutOffClient, "desk")),
		"red-outage-and-risks": change(all,
			in("shared", cutOffClient, "desk"), in("prod", publish, "shop"), in("staging", openToAll, "vault"), in("dev", raiseTimeout, "elm")),
		"red-misspelled-dependency":    change(all, in("shared", misspellDependency, "desk")),
		"red-unused-service":           change(all, in("shared", removeService, "desk")),
		"red-deleted-public-host":      change(onlyProd, in("shared", unpublish, "shop")),
		"red-budget":                   change(all, in("shared", addHosts, "vendor", "partner")),
		"red-memory":                   change(strings.Replace(all, "size>50kB", "memory>1%", 1), in("shared", addHosts, "vendor")),
		"red-own-blockers":             deniedDependency(map[string]string{"prod": "block-books", "staging": "freeze"}),
		"red-overlays-of-one-base":     overlaysChange(),
		"incomplete-beside-outage":     change(all, in("dev", addInvalidManifest, "atlas"), in("prod", cutOffClient, "desk")),
		"incomplete":                   change(all, in("shared", addInvalidManifest, "atlas")),
		"green-one-environment":        change(all, in("prod", raiseTimeout, "desk")),
		"green-header-route":           change(onlyProd, in("shared", addHeaderRoute, "desk")),
		"green-public-route":           change(all, in("prod", publish, "shop")),
		"green-opened-with-a-limit":    change(onlyProd, in("shared", openStatus, "vault")),
		"green-opened-with-two-limits": change(onlyProd, in("shared", openStatusAndAll, "vault")),
		"green-new-load-balancer":      change(onlyProd, in("shared", addLoadBalancer, "desk")),
	}
}

// TestGoldenComments compares whole comments with testdata/comments, so that a reviewer sees what users see. -update writes them.
func TestGoldenComments(t *testing.T) {
	directory, err := filepath.Abs(filepath.Join("testdata", "comments"))
	if err != nil {
		t.Fatal(err)
	}
	for name, revisions := range goldenChanges() {
		t.Run(name, func(t *testing.T) {
			commitAll(t, revisions...)
			got := lastCommitReport(t, "markdown")
			file := filepath.Join(directory, name+".md")
			if *update {
				if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			if want, err := os.ReadFile(file); err != nil || got != string(want) {
				t.Errorf("the comment differs from %s (%v):\n%s", file, err, got)
			}
		})
	}
}
