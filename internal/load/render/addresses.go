package render

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/podtext"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// The filters for unread input treat an application's settings as harmless. A new address among them is not, because it is a dependency.

// address is a destination in a manifest or in Helm values. It has no part of a URL that can be a credential.
type address struct {
	Place        string // the keys above the variable, which show whose address it is
	Host, Scheme string
	Port         int
}

func (a address) digest() string { return source.Digest(a) }

// service returns the name and namespace of the Service that the address can mean for a client in a namespace.
func (a address) service(namespace string) (_ source.ID, isLocal bool) {
	short, _, _ := strings.Cut(a.Host+".", ".svc.")
	labels := strings.Split(strings.TrimSuffix(short, "."), ".")
	return source.ID{Name: labels[0], Namespace: append(labels, namespace)[1]}, len(labels) <= 2
}

// notSettings matches the keys whose values resemble addresses, but never reach an application.
var notSettings = regexp.MustCompile(`(?i)^metadata$|(annotations|labels|images?|repository|registry)$`)

// addressesIn returns the addresses in decoded YAML. The keys of a mapping, and the items of a list such as env, are one set of variables.
func addressesIn(place string, content any) (addresses []address) {
	variables := map[string]string{}
	add := func(key string, child any) {
		switch child.(type) {
		case map[string]any, []any:
			addresses = append(addresses, addressesIn(place+"."+key, child)...)
		case string, float64, bool:
			variables[key] = strings.TrimSpace(variables[key] + " " + fmt.Sprint(child))
		}
	}
	fields, _ := content.(map[string]any)
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		if !notSettings.MatchString(key) {
			add(key, fields[key])
		}
	}
	items, _ := content.([]any)
	for _, item := range items {
		entry, _ := item.(map[string]any)
		if name, isNamed := entry["name"].(string); isNamed && entry["value"] != nil {
			add(name, entry["value"])
		} else {
			add("", item)
		}
	}
	for _, a := range podtext.InConfigMap(variables) {
		hasForm := a.Scheme != "" || a.Port != 0 && !a.Weak || a.HostSetting || strings.Contains(a.Host, ".svc")
		if hasForm && a.Setting != 0 {
			addresses = append(addresses, address{place, a.Host, a.Scheme, a.Port})
		}
	}
	return addresses
}

// addressesOf returns the addresses of a workload, a ConfigMap or a values file.
func addressesOf(doc *source.Document) []address {
	var content any
	hasSettings := doc.Kind == "" || doc.Kind == "ConfigMap" || slices.Contains(workloadKinds, doc.Kind)
	if !hasSettings || doc.Decode(&content) != nil {
		return nil
	}
	return addressesIn("", content)
}

func addressesInFile(file source.Path) (addresses []address) {
	if !IsManifestName(file.Base()) {
		return nil
	}
	text, _ := file.Read() // an unreadable file has none
	for _, doc := range source.Cut("", text) {
		addresses = append(addresses, addressesOf(&doc)...)
	}
	return addresses
}

// addresses returns those of a release's inline values.
func (d *DeclaredRelease) addresses() []address {
	var inline helm.Values
	for _, v := range d.Values {
		inline.Merge(v.Inline)
	}
	return addressesIn("", inline.Merged)
}

// addsAddress reports whether an existing values file gains an address.
func (e fileEdit) addsAddress() bool {
	return !e.before.IsMissing() && len(effect.Unmatched(addressesInFile(e.after), addressesInFile(e.before), address.digest)) > 0
}

// addressParts returns a copy of an unanalyzed part for each address. Only a new one is reported.
func addressParts(part Unanalyzed, addresses []address) (parts []Unanalyzed) {
	part.OnlyNew = true
	for _, a := range addresses {
		part.Digest = a.digest()
		parts = append(parts, part)
	}
	return parts
}

// WrongPorts returns a part for each address in the values of some unrendered releases that names a Service, but none of its ports.
// Such an address fails for any client, so it needs no chart to be suspect.
func WrongPorts(releases []release.Release, lacksPort func(service source.ID, port int) bool) (parts []Unanalyzed) {
	for _, r := range releases {
		for _, a := range addressesIn("", r.Values) {
			id, isLocal := a.service(r.Namespace)
			if !isLocal || a.Port == 0 || !lacksPort(id, a.Port) {
				continue
			}
			parts = append(parts, Unanalyzed{
				Object: r.Object, Release: r.Namespace + "/" + r.Name, Digest: source.Digest(id, a.Port), OnlyNew: true,
				Reason: effect.Problem("the values of release %s have a new address with port %d, which Service %s/%s lacks.",
					r.Name, a.Port, id.Namespace, id.Name).Next("Correct the address. If no pod uses it, supply the chart or accept the change."),
			})
		}
	}
	return parts
}

// addressDocuments returns a document for each address in a file's workloads and ConfigMaps that might name a Service.
// Its ID has the name of that Service, and the namespace if the file shows it.
func addressDocuments(file source.Path) (docs []document) {
	if !IsManifestName(file.Base()) || isWorkflow(file) {
		return nil
	}
	text, _ := file.Read() // an unreadable file has none
	for _, doc := range source.Split("", text) {
		if doc.Kind == "" {
			continue
		}
		for _, a := range addressesOf(&doc) {
			if id, isLocal := a.service(doc.Namespace); isLocal {
				docs = append(docs, document{id: id, role: dependency, digest: source.Digest(doc.Kind, doc.Name, a)})
			}
		}
	}
	return inFile(file, docs)
}
