package render

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// apiFields are the field names of the resources that charts copy from their values, as with toYaml.
var apiFields = sync.OnceValue(func() map[string]bool {
	names, seen := map[string]bool{"cpu": true, "memory": true, "app": true}, map[reflect.Type]bool{}
	protoregistry.GlobalTypes.RangeMessages(func(message protoreflect.MessageType) bool {
		for all, i := message.Descriptor().Fields(), 0; i < all.Len(); i++ {
			names[all.Get(i).JSONName()], names[all.Get(i).TextName()] = true, true
		}
		return true
	})
	var add func(reflect.Type)
	add = func(t reflect.Type) {
		if t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
			add(t.Elem())
		} else if t.Kind() == reflect.Struct && !seen[t] {
			seen[t] = true
			for field := range t.Fields() {
				name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
				names[name] = true
				add(field.Type)
			}
		}
	}
	for _, resource := range []any{
		appsv1.Deployment{}, corev1.Service{}, networkingv1.Ingress{}, networkingv1.NetworkPolicy{}, gatewayv1.Gateway{}, gatewayv1.HTTPRoute{},
	} {
		add(reflect.TypeOf(resource))
	}
	return names
})

// IsAPIField reports whether Kubernetes, Istio or Envoy has a field with this name.
func IsAPIField(name string) bool { return apiFields()[name] }

// wellKnownKey matches the labels, annotations and environment variables of Istio and Kubernetes.
var wellKnownKey = regexp.MustCompile(`^([a-z.]+\.)?(istio|kubernetes|k8s)\.io/|^(PILOT|ISTIO|ENABLE)_[A-Z0-9_]+$`)

// publicText returns everything that is not secret about a release. A Secret's key that it contains reveals nothing.
func (s *step) publicText(ctx context.Context, in *installation, spec *helmReleaseSpec) []byte {
	text := fmt.Append(nil, in.Values.Merged, spec.Values)
	for _, ref := range spec.ValuesFrom {
		if ref.Kind != "Secret" {
			text = fmt.Append(text, dataOf(s.known.find(s, ref.Kind, s.controller.Namespace, ref.Name)))
		}
	}
	if !in.location.IsZero() {
		chart, _ := s.store.Load(ctx, in.location, true) // installing the release reports errors
		text = append(text, chart.Text()...)
	}
	return text
}

// hideKey returns the placeholder for a key of a Secret's values that is data, such as an API key, and any other key as it is.
// The placeholder depends only on the key's position, so a rotated key keeps it.
func (in *installation) hideKey(parent valuePath, key string) string {
	if apiFields()[key] || wellKnownKey.MatchString(key) || containsWord(in.publicText(), key) {
		return key
	}
	if in.hiddenKeys == nil {
		in.hiddenKeys = map[valuePath][]string{}
	}
	if !slices.Contains(in.hiddenKeys[parent], key) {
		in.hiddenKeys[parent] = append(in.hiddenKeys[parent], key)
	}
	placeholder := strconv.Itoa(source.PlaceholderNumber(parent.shown) + slices.Index(in.hiddenKeys[parent], key))
	if _, err := strconv.Atoi(key); err != nil {
		placeholder = "var-" + placeholder
	}
	in.guessed, in.hidden = true, append(in.hidden, hiddenValue{path: parent.join(key, placeholder), placeholder: placeholder, isKey: true})
	return placeholder
}

func containsWord(text []byte, word string) bool {
	return bytes.Contains(text, []byte(word)) && regexp.MustCompile(`\W`+regexp.QuoteMeta(word)+`\W`).Match(text)
}

// minSecretLength is the length from which a secret is also recognized inside a longer text.
const minSecretLength = 6

// hideSecretKeys replaces the keys of a helmfile's secrets that the chart does not define. The helmfile's templates can have
// copied them anywhere, and the placeholders of the values below them are derived from them.
func (s *step) hideSecretKeys(ctx context.Context, in *installation, keys []string) {
	if len(keys) == 0 || in.location.IsZero() {
		return
	}
	in.hasSecretValues = true
	in.publicText = sync.OnceValue(func() []byte {
		chart, _ := s.store.Load(ctx, in.location, false) // installing the release reports errors
		return chart.Text()
	})
	values := len(in.hidden)
	renamed := map[string]string{}
	for _, key := range keys {
		if shown := in.hideKey(valuePath{}, key); shown != key {
			renamed[key] = shown
		}
	}
	for i := range in.hidden[:values] {
		h := &in.hidden[i]
		for _, key := range keys {
			h.path.shown = strings.Trim(strings.ReplaceAll("."+h.path.shown+".", "."+key+".", "."+cmp.Or(renamed[key], key)+"."), ".")
		}
		if h.path.shown != h.path.actual && strings.HasPrefix(h.placeholder, "var-") { // addresses and ports reveal nothing
			renamed[h.placeholder] = cmp.Or(renamed[h.placeholder], source.Placeholder(h.path.shown))
			h.placeholder = renamed[h.placeholder]
		}
	}
	var pairs []string
	for _, old := range slices.Backward(slices.Sorted(maps.Keys(renamed))) { // a text comes before its prefixes
		if len(old) >= minSecretLength {
			pairs = append(pairs, old, renamed[old])
		}
	}
	replacer := strings.NewReplacer(pairs...)
	replace := func(text string) string { return cmp.Or(renamed[text], replacer.Replace(text)) }
	in.Values.Merged, _ = replaceTexts(in.Values.Merged, replace).(map[string]any)
	in.Values.Parameters = slices.Clone(in.Values.Parameters)
	for i := range in.Values.Parameters {
		p := &in.Values.Parameters[i]
		p.Name, p.Value = replace(p.Name), replace(p.Value)
	}
}

// replaceTexts returns a copy of a value with other keys and strings.
func replaceTexts(value any, replace func(string) string) any {
	switch v := value.(type) {
	case string:
		return replace(v)
	case map[string]any:
		out := map[string]any{}
		for key, field := range v {
			out[replace(key)] = replaceTexts(field, replace)
		}
		return out
	case []any:
		out := make([]any, len(v))
		for i, item := range v {
			out[i] = replaceTexts(item, replace)
		}
		return out
	}
	return value
}
