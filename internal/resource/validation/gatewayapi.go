package validation

import (
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/validation"
	gw "sigs.k8s.io/gateway-api/apis/v1"
)

// gatewayAPI refuses of a spec what the schemas of the Gateway API's CRDs refuse
// (its release 1.6.3, config/crd) and all releases with a version that is served do,
// as far as istiod reads it. Most of it goes by the Go type of a value.
func (c *checker) gatewayAPI(at *path, v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			c.gatewayAPI(at, v.Elem())
		}
	case reflect.Slice:
		for i := range v.Len() {
			c.gatewayAPI(at.item(i), v.Index(i))
		}
	case reflect.String:
		if check := routingTexts[v.Type()]; check != nil {
			if text := check(v.String()); text != "" {
				c.refuse(at, "%s", text)
			}
		}
	case reflect.Struct:
		c.routingStruct(at, v)
	}
}

func (c *checker) routingStruct(at *path, v reflect.Value) {
	switch o := v.Interface().(type) {
	case gw.GatewaySpec:
		unique(c, at, o.Listeners, func(l *gw.Listener) gw.SectionName { return l.Name })
	case gw.ListenerSetSpec:
		unique(c, at, o.Listeners, func(l *gw.ListenerEntry) gw.SectionName { return l.Name })
	case gw.HTTPPathMatch:
		byText := o.Type == nil || *o.Type != gw.PathMatchRegularExpression
		if byText && o.Value != nil && !strings.HasPrefix(*o.Value, "/") {
			c.refuse(at.key("value"), "path %q does not start with /", *o.Value)
		}
	case gw.HTTPRouteRule:
		redirects := slices.ContainsFunc(o.Filters, func(f gw.HTTPRouteFilter) bool { return f.RequestRedirect != nil })
		if redirects && len(o.BackendRefs) > 0 {
			c.refuse(at.key("backendRefs"), "backendRefs cannot be combined with a RequestRedirect filter")
		}
		if replacesPrefix(&o) && !byPrefix(o.Matches) {
			c.refuse(at.key("matches"), "replacePrefixMatch requires exactly one PathPrefix match")
		}
	case gw.HTTPRouteTimeouts:
		c.routeTimeouts(at, &o)
	case gw.HTTPRouteFilter:
		c.filterSetting(at, v, string(o.Type))
	case gw.GRPCRouteFilter:
		c.filterSetting(at, v, string(o.Type))
	}
	for i := range v.NumField() {
		field := v.Type().Field(i)
		name, options, _ := strings.Cut(field.Tag.Get("json"), ",")
		value, inner := v.Field(i), at
		if name != "" {
			inner = at.key(name)
		}
		if value.IsZero() && (strings.Contains(options, "omitempty") || strings.Contains(options, "omitzero")) {
			if slices.Contains(neededLists, value.Type()) {
				c.refuse(inner, "a value is required")
			}
			continue
		}
		switch number := reflect.Indirect(value); {
		case number.Kind() != reflect.Int32:
		case name == "port":
			c.port(inner, number.Int())
		case name == "weight" && (number.Int() < 0 || number.Int() > 1_000_000):
			c.refuse(inner, "weight %d is not between 0 and 1000000", number.Int())
		}
		if value.Kind() == reflect.Slice && value.Len() == 0 && slices.Contains(filledLists, value.Type()) {
			c.refuse(inner, "a value is required")
		}
		c.gatewayAPI(inner, value)
	}
}

// routeTimeouts applies the validation rule of HTTPRouteTimeouts. A request timeout of zero means no limit.
func (c *checker) routeTimeouts(at *path, t *gw.HTTPRouteTimeouts) {
	if t.Request == nil || t.BackendRequest == nil {
		return
	}
	request, _ := time.ParseDuration(string(*t.Request)) // the format is checked separately
	backend, _ := time.ParseDuration(string(*t.BackendRequest))
	if request != 0 && backend > request {
		c.refuse(at.key("backendRequest"), "the backendRequest timeout of %s is longer than the request timeout of %s", backend, request)
	}
}

// unique checks that no two listeners have one name.
func unique[L any](c *checker, at *path, listeners []L, name func(*L) gw.SectionName) {
	seen := map[gw.SectionName]bool{}
	for i := range listeners {
		if one := name(&listeners[i]); seen[one] {
			c.refuse(at.key("listeners").item(i).key("name"), "listener name %q is used more than once", one)
		} else {
			seen[one] = true
		}
	}
}

// neededLists must be there though the Go types take them for optional.
var neededLists = []reflect.Type{
	reflect.TypeFor[[]gw.ListenerEntry](), reflect.TypeFor[[]gw.TCPRouteRule](), reflect.TypeFor[[]gw.TLSRouteRule](),
}

// filledLists cannot be empty.
var filledLists = append([]reflect.Type{
	reflect.TypeFor[[]gw.Listener](), reflect.TypeFor[[]gw.HTTPRouteRule](), reflect.TypeFor[[]gw.BackendRef](), reflect.TypeFor[[]gw.ObjectReference](),
	reflect.TypeFor[[]gw.ReferenceGrantFrom](), reflect.TypeFor[[]gw.ReferenceGrantTo](), reflect.TypeFor[[]gw.LocalPolicyTargetReferenceWithSectionName](),
}, neededLists...)

// filterSetting checks that a filter has the settings of its type, which are called
// as it is.
func (c *checker) filterSetting(at *path, filter reflect.Value, kind string) {
	field, known := filter.Type().FieldByName(kind)
	switch {
	case kind == "":
		c.refuse(at.key("type"), "a value is required")
	case !known || kind == "Type":
		c.refuse(at.key("type"), "unknown filter type %q", kind)
	case filter.FieldByIndex(field.Index).IsNil():
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		c.refuse(at.key(name), "a value is required")
	}
}

// routingTexts say what is wrong with a text of a type; empty: nothing.
var routingTexts = map[reflect.Type]func(string) string{
	reflect.TypeFor[gw.ObjectName]():        given,
	reflect.TypeFor[gw.Kind]():              given,
	reflect.TypeFor[gw.ProtocolType]():      given,
	reflect.TypeFor[gw.GatewayController](): given,
	reflect.TypeFor[gw.Namespace]():         named(validation.IsDNS1123Label),
	reflect.TypeFor[gw.SectionName]():       named(validation.IsDNS1123Subdomain),
	reflect.TypeFor[gw.PreciseHostname]():   named(validation.IsDNS1123Subdomain),
	reflect.TypeFor[gw.Hostname](): func(text string) string {
		return named(validation.IsDNS1123Subdomain)(strings.TrimPrefix(text, "*."))
	},
	reflect.TypeFor[gw.HTTPHeaderName](): like(regexp.MustCompile("^[A-Za-z0-9!#$%&'*+\\-.^_`|~]+$"), "a valid header name"),
	reflect.TypeFor[gw.Duration]():       like(regexp.MustCompile(`^([0-9]{1,5}(h|m|s|ms)){1,4}$`), "a duration like 1m30s"),

	reflect.TypeFor[gw.FromNamespaces]():       oneOf("All", "Same", "Selector", "None"),
	reflect.TypeFor[gw.TLSModeType]():          oneOf("Terminate", "Passthrough"),
	reflect.TypeFor[gw.PathMatchType]():        oneOf("Exact", "PathPrefix", "RegularExpression"),
	reflect.TypeFor[gw.HeaderMatchType]():      oneOf("Exact", "RegularExpression"),
	reflect.TypeFor[gw.QueryParamMatchType]():  oneOf("Exact", "RegularExpression"),
	reflect.TypeFor[gw.GRPCMethodMatchType]():  oneOf("Exact", "RegularExpression"),
	reflect.TypeFor[gw.GRPCHeaderMatchType]():  oneOf("Exact", "RegularExpression"),
	reflect.TypeFor[gw.HTTPPathModifierType](): oneOf("ReplaceFullPath", "ReplacePrefixMatch"),
	reflect.TypeFor[gw.HTTPMethod]():           oneOf("GET", "HEAD", "POST", "PUT", "DELETE", "CONNECT", "OPTIONS", "TRACE", "PATCH"),
}

func given(text string) string {
	if text == "" {
		return "a value is required"
	}
	return ""
}

func named(check func(string) []string) func(string) string {
	return func(text string) string {
		if errs := check(text); text != "" && len(errs) > 0 {
			return strconv.Quote(text) + ": " + errs[0]
		}
		return given(text)
	}
}

func like(pattern *regexp.Regexp, what string) func(string) string {
	return func(text string) string {
		if !pattern.MatchString(text) {
			return strconv.Quote(text) + " is not " + what
		}
		return ""
	}
}

func oneOf(known ...string) func(string) string {
	return func(text string) string {
		if !slices.Contains(known, text) {
			return strconv.Quote(text) + " is not one of " + strings.Join(known, ", ")
		}
		return ""
	}
}

// replacesPrefix reports a rule with a filter, of its own or of a backend, that replaces the prefix that
// a path was matched by.
func replacesPrefix(rule *gw.HTTPRouteRule) bool {
	filters := slices.Clone(rule.Filters)
	for i := range rule.BackendRefs {
		filters = append(filters, rule.BackendRefs[i].Filters...)
	}
	return slices.ContainsFunc(filters, func(f gw.HTTPRouteFilter) bool {
		var path *gw.HTTPPathModifier
		if f.RequestRedirect != nil {
			path = f.RequestRedirect.Path
		} else if f.URLRewrite != nil {
			path = f.URLRewrite.Path
		}
		return path != nil && path.ReplacePrefixMatch != nil
	})
}

// byPrefix reports a single match by a path's prefix, which is what is meant if nothing is written.
func byPrefix(matches []gw.HTTPRouteMatch) bool {
	if len(matches) != 1 {
		return len(matches) == 0
	}
	path := matches[0].Path
	return path == nil || path.Type == nil || *path.Type == gw.PathMatchPathPrefix
}
