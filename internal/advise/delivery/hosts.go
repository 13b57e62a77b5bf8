package delivery

import (
	"errors"
	"fmt"
	"reflect"
	"slices"

	yaml "go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/lib/yamledit"
)

// listenerHosts has the hosts of each egress listener.
type listenerHosts = [][]yamledit.Item

var errHostsSyntax = errors.New("without changing other content. " +
	"Write its spec.egress without YAML anchors, merge keys or multiline strings")

// withHosts returns a document with the wanted hosts, by the index of each manifest. It fails unless nothing else changes for kubectl.
func withHosts(text string, changed map[int]listenerHosts) (string, error) {
	_, _, manifests, err := parseDocument(text)
	if err != nil {
		return "", err
	}
	wanted := make([]listenerHosts, len(manifests))
	for i, m := range manifests {
		wanted[i] = changed[i]
		if wanted[i] == nil && isSidecar(m.id) {
			for _, hosts := range hostsOf(m.fields) {
				wanted[i] = append(wanted[i], itemsOf(hosts))
			}
		}
	}
	// An alias stays if it has the right hosts after its anchor was edited.
	edited := editHostLists(editHostLists(text, wanted, yaml.SequenceNode), wanted, yaml.AliasNode)
	if !differsOnlyInHosts(text, edited, wanted) {
		return "", errHostsSyntax
	}
	return edited, nil
}

func itemsOf(hosts []string) (items []yamledit.Item) {
	for _, host := range hosts {
		items = append(items, yamledit.Item{Value: host})
	}
	return items
}

func hostsOf(sidecar map[string]any) (lists [][]string) {
	for _, entry := range listenersOf(sidecar) {
		listener, _ := entry.(map[string]any)
		var hosts []string
		for _, host := range itemsAt(listener, "hosts") {
			hosts = append(hosts, fmt.Sprint(host))
		}
		lists = append(lists, hosts)
	}
	return lists
}

// unionOfHosts combines the edits of a Sidecar that is deployed to several namespaces.
func unionOfHosts(a, b listenerHosts) listenerHosts {
	union := make(listenerHosts, max(len(a), len(b)))
	copy(union, a)
	for i, items := range b {
		for _, item := range items {
			if !slices.ContainsFunc(union[i], func(known yamledit.Item) bool { return known.Value == item.Value }) {
				union[i] = append(slices.Clip(union[i]), item)
			}
		}
	}
	return union
}

// editHostLists edits the host lists of one kind, and adds a missing listener.
func editHostLists(text string, wanted []listenerHosts, kind yaml.Kind) string {
	editor, _, manifests, err := parseDocument(text)
	if err != nil || len(manifests) != len(wanted) {
		return text // differsOnlyInHosts rejects it
	}
	for i, m := range manifests {
		spec := yamledit.Field(m.node, "spec")
		listeners := yamledit.Field(spec, "egress").Content
		for j, hosts := range wanted[i] {
			switch {
			case spec.Alias != nil:
			case j >= len(listenersOf(m.fields)):
				editor.Append(spec, "egress", "hosts", hosts)
			case j < len(listeners) && listeners[j].Alias == nil && yamledit.Field(listeners[j], "hosts").Kind == kind:
				editor.SetList(yamledit.Field(listeners[j], "hosts"), hosts)
			}
		}
	}
	return editor.String()
}

// differsOnlyInHosts reports whether the edited text has the wanted hosts, and otherwise the values of the old text.
func differsOnlyInHosts(old, edited string, wanted []listenerHosts) bool {
	_, want, before, _ := parseDocument(old)
	_, got, after, err := parseDocument(edited)
	if err != nil || len(after) != len(wanted) {
		return false
	}
	for i, lists := range wanted {
		if lists == nil {
			continue
		}
		if !hasHosts(after[i].fields, (&Change{Hosts: lists}).hostLists()) {
			return false
		}
		copyHosts(before[i].fields, after[i].fields)
	}
	return reflect.DeepEqual(got, want)
}

func hasHosts(sidecar map[string]any, wanted [][]string) bool {
	return slices.EqualFunc(hostsOf(sidecar), wanted, func(a, b []string) bool { return sets.New(a...).Equal(sets.New(b...)) })
}

// copyHosts gives a Sidecar the host lists of another, and a new listener for each list that it lacks.
func copyHosts(to, from map[string]any) {
	listeners := listenersOf(to)
	for i, entry := range listenersOf(from) {
		if i == len(listeners) {
			listeners = append(listeners, map[string]any{})
		}
		listener, _ := listeners[i].(map[string]any)
		if edited, ok := entry.(map[string]any); ok && listener != nil {
			listener["hosts"] = edited["hosts"]
		}
	}
	if spec := fieldsAt(to, "spec"); spec != nil && len(listeners) > 0 {
		spec["egress"] = listeners
	}
}
