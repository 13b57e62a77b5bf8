package appset

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// generator has one key for its type, and optionally a selector that filters the results.
type generator map[string]json.RawMessage

// settings are the fields of all supported generator types.
type settings struct {
	Template, Values map[string]any

	Elements     []map[string]any // list
	ElementsYaml string

	RepoURL, Revision, PathParamPrefix string // git
	Directories, Files                 []pattern

	Generators []generator // matrix and merge
	MergeKeys  []string

	Selector metav1.LabelSelector // clusters
	FlatList bool
}

// generate returns the parameters of each Application, and the generator's own template.
func (e *Expander) generate(ctx context.Context, g generator) (sets []parameters, template map[string]any, err error) {
	var s settings
	var filter metav1.LabelSelector
	for _, kind := range slices.Sorted(maps.Keys(g)) {
		if kind == "selector" {
			err = json.Unmarshal(g[kind], &filter)
		} else if err = json.Unmarshal(g[kind], &s); err == nil {
			sets, err = e.generateKind(ctx, kind, &s)
		}
		if err != nil {
			return nil, nil, fmt.Errorf("%s generator: %w", kind, err)
		}
	}
	if len(sets) > maxApplications {
		return nil, nil, errTooMany
	}
	for i := 0; i < len(sets) && len(s.Values) > 0; i++ {
		var values map[string]any
		if err := e.expand(ctx, s.Values, sets[i], &values); err != nil {
			return nil, nil, err
		}
		sets[i] = merge(sets[i], e.shape(parameters{"values": values}))
	}
	if s.FlatList {
		sets = []parameters{{"clusters": sets}}
	}
	return slices.DeleteFunc(sets, func(p parameters) bool { return !selects(&filter, flatten(p)) }), s.Template, nil
}

func (e *Expander) generateKind(ctx context.Context, kind string, s *settings) ([]parameters, error) {
	switch kind {
	case "list":
		var more, out []parameters
		err := yaml.Unmarshal([]byte(s.ElementsYaml), &more)
		for _, element := range append(s.Elements, more...) {
			out = append(out, e.shape(element))
		}
		return out, err
	case "git":
		return e.git(s)
	case "matrix":
		return e.matrix(ctx, s)
	case "merge":
		return e.merged(ctx, s)
	case "clusters":
		return e.clusters(s), nil
	}
	e.limit("the " + kind + " generator needs data from outside the repository, so its Applications were not analyzed")
	return nil, nil
}

func (e *Expander) limit(text string) {
	if !slices.Contains(e.Limitations, text) {
		e.Limitations = append(e.Limitations, text)
	}
}

// matrix combines two generators. The second one can use the parameters of the first.
func (e *Expander) matrix(ctx context.Context, s *settings) (out []parameters, err error) {
	if len(s.Generators) != 2 {
		return nil, errors.New("a matrix generator must have exactly two child generators")
	}
	rows, _, err := e.generate(ctx, s.Generators[0])
	for _, row := range rows {
		second, err := e.interpolate(ctx, s.Generators[1], row)
		if err != nil {
			return nil, err
		}
		columns, _, err := e.generate(ctx, second)
		if err != nil {
			return nil, err
		}
		for _, column := range columns {
			out = append(out, merge(column, row))
		}
		if len(out) > maxApplications {
			return nil, errTooMany
		}
	}
	return out, err
}

func (e *Expander) interpolate(ctx context.Context, g generator, params parameters) (out generator, err error) {
	if text, err := json.Marshal(g); err != nil || !placeholder.Match(text) {
		return g, err
	}
	err = e.expand(ctx, g, params, &out)
	return out, err
}

// merged overrides the results of the first generator with the later results that have the same merge keys.
func (e *Expander) merged(ctx context.Context, s *settings) (out []parameters, err error) {
	keyOf := func(p parameters) string {
		flat := flatten(p)
		maps.DeleteFunc(flat, func(key, _ string) bool { return !slices.Contains(s.MergeKeys, key) })
		return source.Digest(flat)
	}
	position := map[string]int{}
	for i, g := range s.Generators {
		sets, _, err := e.generate(ctx, g)
		if err != nil {
			return nil, err
		}
		for _, set := range sets {
			if at, known := position[keyOf(set)]; i == 0 {
				position[keyOf(set)], out = len(out), append(out, set)
			} else if known {
				out[at] = merge(out[at], set)
			}
		}
	}
	return out, nil
}

// InCluster is the cluster in which Argo CD runs.
var InCluster = Cluster{Name: "in-cluster", Server: "https://kubernetes.default.svc"}

func (e *Expander) clusters(s *settings) (out []parameters) {
	e.limit("the ApplicationSet's clusters generator was evaluated only for the local cluster and for clusters whose Argo CD Secret is in " +
		"the input")
	clusters := slices.Clone(e.Clusters)
	if s.Selector.Size() == 0 && !slices.ContainsFunc(clusters, func(c Cluster) bool { return c.Server == InCluster.Server }) {
		clusters = append(clusters, InCluster)
	}
	for _, c := range clusters {
		if selects(&s.Selector, c.Labels) {
			metadata := parameters{"labels": asParameters(c.Labels), "annotations": asParameters(c.Annotations)}
			out = append(out, e.shape(parameters{
				"name": c.Name, "nameNormalized": normalize(c.Name), "server": c.Server, "project": c.Project, "metadata": metadata,
			}))
		}
	}
	return out
}

// selects does not use labels.Selector, because parameters such as URLs are not valid label values.
func selects(selector *metav1.LabelSelector, values labels.Set) bool {
	for key, value := range selector.MatchLabels {
		if values[key] != value {
			return false
		}
	}
	return !slices.ContainsFunc(selector.MatchExpressions, func(r metav1.LabelSelectorRequirement) bool {
		matches := values.Has(r.Key) && (len(r.Values) == 0 || slices.Contains(r.Values, values[r.Key]))
		return matches == (r.Operator == metav1.LabelSelectorOpNotIn || r.Operator == metav1.LabelSelectorOpDoesNotExist)
	})
}

// shape converts nested parameters to the form that the template syntax uses.
func (e *Expander) shape(nested parameters) parameters {
	if e.spec.GoTemplate {
		return nested
	}
	return asParameters(flatten(nested))
}

func asParameters(values map[string]string) parameters {
	out := parameters{}
	for key, value := range values {
		out[key] = value
	}
	return out
}

func flatten(nested parameters) map[string]string {
	out := map[string]string{}
	var add func(key string, value any)
	add = func(key string, value any) {
		switch value := value.(type) {
		case map[string]any:
			for name, child := range value {
				add(key+"."+name, child)
			}
		case []any:
			for i, child := range value {
				add(key+"."+strconv.Itoa(i), child)
			}
		default:
			out[key[1:]] = fmt.Sprint(value)
		}
	}
	add("", nested)
	return out
}
