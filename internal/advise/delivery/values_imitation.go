package delivery

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/analyze/repair"
)

// imitations returns copies of the items that name a sample, with the wanted subject in its place.
func imitations(items []any, samples []repair.Subject, wanted repair.Subject) (entries []any, isRelated bool) {
	var shortened []any
	for _, item := range items {
		for _, sample := range samples {
			s := substitution{sample, wanted}
			whole, found := s.apply("", item, false)
			if found != namesSubject {
				continue
			}
			short, _ := s.apply("", item, true)
			entries, shortened = appendDistinct(entries, whole), appendDistinct(shortened, short)
		}
	}
	// An entry that leaves the namespace to the chart suits every environment.
	slices.SortStableFunc(entries, func(a, b any) int { return len(repair.Flow(a)) - len(repair.Flow(b)) })
	return appendDistinct(entries, shortened...), len(entries) > 0
}

// copiedFields returns the scalars of an entry's fields that do not come from its subject.
func copiedFields(value any, subject repair.Subject) (paths []valuePath) {
	valuePath{}.walk(value, func(at valuePath, field any) {
		if len(at) == 0 || at[len(at)-1] == "name" || otherValue(field) == nil {
			return
		}
		key, _ := at[len(at)-1].(string)
		if _, found := (substitution{subject, subject}).apply(key, field, false); found == namesNothing {
			paths = append(paths, at)
		}
	})
	return paths
}

// otherValue returns a different scalar of the same type, or nil for anything else.
func otherValue(value any) any {
	switch value := value.(type) {
	case string:
		return value + "x"
	case float64:
		return value + 1
	case bool:
		return !value
	}
	return nil
}

// plainForms returns the usual ways to name a subject, the shortest first.
func plainForms(s repair.Subject) (forms []any) {
	switch {
	case s.Name != "":
		forms = []any{s.Name, s.Namespace + "/" + s.Name}
	case s.Host == "" && s.Namespace != "":
		forms = []any{s.Namespace}
	}
	if s.Host != "" {
		forms = append(forms, s.Host)
	}
	return forms
}

// A substitution replaces the words of one subject with those of another.
type substitution struct{ sample, wanted repair.Subject }

// A mention is how much of a sample a value has.
type mention int

const (
	namesNothing mention = iota
	namesDetail          // such as its port
	namesSubject
)

// apply returns a copy of the value of a key. It omits descriptions and, if isShort is set, all fields that name nothing.
func (s substitution) apply(key string, value any, isShort bool) (_ any, found mention) {
	switch value := value.(type) {
	case string:
		return s.text(strings.ToLower(key), value)
	case float64:
		if s.isPort(strings.ToLower(key), int(value)) {
			return float64(s.wanted.Port), namesDetail
		}
	case []any:
		var items []any
		for _, item := range value {
			copied, own := s.apply(key, item, isShort)
			if own == namesSubject { // the other items are other subjects
				return []any{copied}, own
			}
			items, found = append(items, copied), max(found, own)
		}
		return append([]any{}, items...), found
	case map[string]any:
		return s.fields(value, isShort)
	}
	return value, namesNothing
}

func (s substitution) fields(fields map[string]any, isShort bool) (_ any, found mention) {
	out, mentions := map[string]any{}, map[string]mention{}
	for key, field := range fields {
		if text, _ := field.(string); !strings.Contains(text, " ") {
			out[key], mentions[key] = s.apply(key, field, isShort)
			found = max(found, mentions[key])
		}
	}
	if _, hasName := out["name"].(string); hasName && found == namesSubject && mentions["name"] == namesNothing {
		out["name"], mentions["name"] = cmp.Or(s.wanted.Name, strings.ReplaceAll(s.wanted.Host, ".", "-")), namesDetail // it must be unique
	}
	maps.DeleteFunc(out, func(key string, _ any) bool { return isShort && mentions[key] == namesNothing })
	return out, found
}

func (s substitution) isPort(key string, number int) bool {
	isSample := number == s.sample.Port || s.sample.Port == 0 && strings.HasSuffix(key, "port")
	return isSample && number > 0 && s.wanted.Port > 0
}

var (
	dottedWord = regexp.MustCompile(`[\w*.-]+`)
	protocols  = []string{"http", "http2", "grpc", "https", "tls", "tcp"}
)

func (s substitution) text(key, text string) (_ string, found mention) {
	var out strings.Builder
	end := 0
	for _, at := range dottedWord.FindAllStringIndex(text, -1) {
		out.WriteString(text[end:at[0]])
		end = at[1]
		if text[at[0]:end] == s.sample.Host {
			out.WriteString(s.wanted.Host)
			found = namesSubject
			continue
		}
		labels := strings.Split(text[at[0]:end], ".")
		for i := range labels {
			prefersNamespace := strings.Contains(key, "namespace") || key == "ns" || i > 0 || strings.HasPrefix(text[end:], "/")
			word, own := s.word(key, labels[i], prefersNamespace)
			labels[i], found = word, max(found, own)
		}
		out.WriteString(strings.Join(labels, "."))
	}
	return out.String() + text[end:], found
}

// word replaces one label. prefersNamespace decides if the sample is named after its namespace.
func (s substitution) word(key, word string, prefersNamespace bool) (string, mention) {
	name, isName := s.name(word)
	port, _ := strconv.Atoi(word)
	isProtocol := slices.Contains(protocols, strings.ToLower(word)) && repair.ProtocolClass(word) == s.sample.Protocol
	switch isNamespace := word != "" && word == s.sample.Namespace; {
	case isNamespace && s.sample.Name+s.sample.Host == "":
		return s.wanted.Namespace, namesSubject
	case isNamespace && (prefersNamespace || !isName):
		return s.wanted.Namespace, namesDetail
	case isName:
		return name, namesSubject
	case s.isPort(key, port):
		return strconv.Itoa(s.wanted.Port), namesDetail
	case isProtocol && s.sample.Protocol == s.wanted.Protocol:
		return word, namesDetail
	case isProtocol && word == strings.ToLower(word):
		return strings.ToLower(s.wanted.Protocol), namesDetail
	case isProtocol:
		return s.wanted.Protocol, namesDetail
	}
	return word, namesNothing
}

// name allows for a template that adds words to a name, as in web-sa.
func (s substitution) name(word string) (wanted string, isName bool) {
	prefix, suffix, isPart := strings.Cut("-"+s.sample.Name+"-", "-"+word+"-")
	wanted, hasPrefix := strings.CutPrefix("-"+s.wanted.Name+"-", prefix+"-")
	wanted, hasSuffix := strings.CutSuffix(wanted, "-"+suffix)
	return wanted, word != "" && isPart && hasPrefix && hasSuffix
}
