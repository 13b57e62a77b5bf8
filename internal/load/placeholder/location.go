package placeholder

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// unit is a file or chart whose namespace is chosen at installation, as with "kubectl apply -n" or "helm install -n".
type unit struct {
	path      string
	chart     bool
	namespace string // the one that it was read into
}

// relocation moves a unit to the namespace in which other resources expect it.
type relocation struct {
	unit
	to       string
	object   snapshot.Key // in the old namespace
	evidence result.Ref   // a resource in the new namespace, or one that refers to it
}

// GuessesNamespace reports whether a resource is in namespace default only because nothing specifies its namespace.
func GuessesNamespace(files *load.Result) bool {
	return slices.ContainsFunc(files.Objects, func(o load.Object) bool {
		if meta, hasMetadata := o.Obj.(metav1.Object); !hasMetadata || meta.GetNamespace() != metav1.NamespaceDefault {
			return false
		}
		_, isGuess := unitOf(files, o)
		return isGuess && keyOf(o.Obj).Kind != "ConfigMap"
	})
}

// unitOf returns the unit of an object if nothing in the input determines the object's namespace.
func unitOf(files *load.Result, o load.Object) (unit, bool) {
	namespace, declared := keyOf(o.Obj).Namespace, false
	for i := range files.Releases {
		r := &files.Releases[i]
		if u, ok := chartUnit(r); ok && u.contains(o.Source.File) {
			installsIstiod := slices.ContainsFunc(files.Releases, func(other release.Release) bool {
				return other.Object == r.Object && other.Chart == "istiod"
			})
			return u, namespace == u.namespace && !installsIstiod
		}
		declared = declared || r.Object.Kind != "Chart" && r.Namespace == namespace
	}
	if s := files.Rendering; s != nil && s.Applications+s.FluxKustomizations > 0 {
		declared = true
	}
	return unit{path: o.Source.File, namespace: namespace}, o.NoNamespace && namespace == metav1.NamespaceDefault && !declared
}

// MarkGuessedNamespaces sets GuessedNamespace. A Namespace manifest confirms a guess.
func MarkGuessedNamespaces(files *load.Result) {
	defined := map[string]bool{}
	for _, o := range files.Objects {
		if namespace, isNamespace := o.Obj.(*corev1.Namespace); isNamespace {
			defined[namespace.Name] = true
		}
	}
	for i := range files.Objects {
		o := &files.Objects[i]
		if m, isConfigMap := o.Obj.(*corev1.ConfigMap); isConfigMap && !defined[m.Namespace] {
			u, guessed := unitOf(files, *o)
			o.GuessedNamespace = u.namespace == metav1.NamespaceDefault && (guessed || u.chart) // a chart can be rendered in another one
		}
	}
}

// chartUnit returns the unit of a chart that no release refers to.
func chartUnit(r *release.Release) (unit, bool) {
	path := r.Object.Source.File
	if filepath.Base(path) == "Chart.yaml" {
		path = slashpath.Dir(path)
	}
	return unit{path, true, cmp.Or(r.Namespace, metav1.NamespaceDefault)}, r.Object.Kind == "Chart"
}

func (u unit) contains(file string) bool {
	if !u.chart {
		return file == u.path
	}
	inside, err := filepath.Rel(u.path, file)
	return err == nil && filepath.IsLocal(inside)
}

// relocations infers the namespaces that attach routes to the Gateways that they refer to.
func (x *index) relocations() (out []relocation) {
	dangling := slices.DeleteFunc(slices.Clone(x.parents), func(p parent) bool { return x.defined[p.gateway] })
	if len(dangling) == 0 || x.namespaces[metav1.NamespaceDefault] != nil {
		return nil
	}
	involved := map[[2]string]bool{}
	for _, p := range dangling {
		involved[[2]string{p.gateway.Kind, p.gateway.Name}], involved[[2]string{p.from.Kind, p.from.Name}] = true, true
	}
	for _, o := range x.files.Objects {
		key := keyOf(o.Obj)
		if !involved[[2]string{key.Kind, key.Name}] {
			continue
		}
		u, guessed := unitOf(x.files, o)
		if !guessed || slices.ContainsFunc(out, func(r relocation) bool { return r.unit == u }) {
			continue
		}
		if to, evidence := x.gatewayNamespace(u, key, dangling); to != "" {
			out = append(out, relocation{u, to, key, evidence})
		} else if to, evidence := x.routeNamespace(key, dangling); to != "" {
			out = append(out, relocation{u, to, key, evidence})
		}
	}
	return out
}

// gatewayNamespace returns the one other namespace in which routes look for a Gateway, and one of those routes.
func (x *index) gatewayNamespace(u unit, key snapshot.Key, dangling []parent) (namespace string, route result.Ref) {
	qualified := false
	for _, p := range dangling {
		if p.gateway.Kind != key.Kind || p.gateway.Name != key.Name {
			continue
		}
		if namespace != "" && namespace != p.gateway.Namespace {
			return "", route
		}
		namespace, route, qualified = p.gateway.Namespace, cmp.Or(route, p.from), qualified || p.gateway.Namespace != p.from.Namespace
	}
	// A route that finds the Gateway confirms its namespace, unless that route would move with it.
	if slices.ContainsFunc(x.parents, func(p parent) bool { return p.gateway == key && (!qualified || !u.contains(p.from.Source.File)) }) {
		return "", route
	}
	return namespace, route
}

// routeNamespace returns the namespace that has both the Gateway and a backend that a route refers to by short names.
func (x *index) routeNamespace(route snapshot.Key, dangling []parent) (namespace string, gateway result.Ref) {
	isRoute := func(ref result.Ref) bool {
		return snapshot.Key{Kind: ref.Kind, Namespace: ref.Namespace, Name: ref.Name} == route
	}
	at := slices.IndexFunc(dangling, func(p parent) bool { return isRoute(p.from) && p.gateway.Namespace == route.Namespace })
	if at < 0 {
		return "", gateway
	}
	for _, o := range x.files.Objects {
		key := keyOf(o.Obj)
		if key.Kind == dangling[at].gateway.Kind && key.Name == dangling[at].gateway.Name &&
			slices.ContainsFunc(x.references, func(r reference) bool {
				return isRoute(r.from) && !x.defined[r.service] && x.defined[serviceKey(key.Namespace, r.service.Name)]
			}) {
			return key.Namespace, result.Ref{Kind: key.Kind, Namespace: key.Namespace, Name: key.Name}
		}
	}
	return "", gateway
}

// apply moves the unit's resources, with their references to each other. It also follows a renamed file or chart.
func (r relocation) apply(files *load.Result) {
	at := slices.IndexFunc(files.Objects, func(o load.Object) bool { return keyOf(o.Obj) == r.object })
	if at >= 0 {
		current, guessed := unitOf(files, files.Objects[at])
		if !guessed {
			return
		}
		r.unit = current
	}
	var members []*load.Object
	replacements := []string{`"` + r.namespace + `/`, `"` + r.to + `/`, `"namespace":"` + r.namespace + `"`, `"namespace":"` + r.to + `"`}
	for i := range files.Objects {
		o := &files.Objects[i]
		if u, guessed := unitOf(files, *o); !guessed || u != r.unit {
			continue
		}
		members = append(members, o)
		if key := keyOf(o.Obj); key.Kind == "Service" {
			replacements = append(replacements, `"`+key.Name+"."+r.namespace+".svc", `"`+key.Name+"."+r.to+".svc")
		}
	}
	replacer := strings.NewReplacer(replacements...)
	for _, o := range members {
		if r.chart {
			o.Obj = rewritten(o.Obj, replacer.Replace)
		}
		if m, ok := o.Obj.(metav1.Object); ok {
			m.SetNamespace(r.to)
		}
		o.GuessedNamespace = o.GuessedNamespace && !r.evidence.IsZero() // only a deployed copy confirms the namespace
	}
	for i := range files.AppConfigs {
		if ref := &files.AppConfigs[i].Object; ref.Namespace == r.namespace && r.contains(ref.Source.File) {
			ref.Namespace = r.to
		}
	}
	for i := range files.Releases {
		if u, ok := chartUnit(&files.Releases[i]); ok && u == r.unit {
			if files.Releases[i].Namespace = r.to; !files.Releases[i].Rendered {
				files.Elsewhere = append(files.Elsewhere, snapshot.Key{Namespace: r.to})
			}
		}
	}
	if at >= 0 {
		object := result.Ref{Kind: r.object.Kind, Namespace: r.to, Name: r.object.Name, Source: files.Objects[at].Source}
		files.Gaps = append(files.Gaps, result.Gap{Kind: result.Assumed, Object: object, Counted: true, Text: fmt.Sprintf(
			"The input does not specify a namespace for %s. mesh-audit assumes namespace %s, based on %s %s/%s.",
			r.path, r.to, r.evidence.Kind, r.evidence.Namespace, r.evidence.Name)})
	}
}

// rewritten returns an object whose JSON text was edited. It returns the original if the edit changes nothing or is invalid.
func rewritten(obj runtime.Object, edit func(string) string) runtime.Object {
	text, err := json.Marshal(obj)
	edited := edit(string(text))
	out, ok := reflect.New(reflect.TypeOf(obj).Elem()).Interface().(runtime.Object)
	if err != nil || !ok || edited == string(text) || json.Unmarshal([]byte(edited), out) != nil {
		return obj
	}
	return out
}
