package render

import (
	"bytes"
	"context"
	"fmt"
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
