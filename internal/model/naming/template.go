package naming

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// placeholder matches the result of source.Placeholder in a host. One for a domain ends in .invalid.
var placeholder = regexp.MustCompile(`\bvar-[a-z0-9][a-z0-9-]*(\.invalid)?`)

// Template is a host that contains the placeholders of variables, such as bank.var-domain.invalid.
type Template struct {
	Host         string
	Placeholders []string
	// IsBare is true if the host consists only of variables, so that it matches nearly any host.
	IsBare bool

	pattern *regexp.Regexp
}

// ParseTemplate returns nil for a host without a placeholder.
func ParseTemplate(host string) *Template {
	t := &Template{Host: host, Placeholders: placeholder.FindAllString(host, -1)}
	if len(t.Placeholders) == 0 {
		return nil
	}
	literals := placeholder.Split(host, -1)
	t.IsBare = strings.Trim(strings.Join(literals, ""), ".-") == ""
	for i := range literals {
		literals[i] = regexp.QuoteMeta(literals[i])
	}
	var err error
	t.pattern, err = regexp.Compile("^" + strings.Join(literals, `([\w.-]+?)`) + "$")
	if err != nil { // the text is too long for a host, or is not UTF-8
		return nil
	}
	return t
}

// Match returns the value of each placeholder in a host, or nil. A variable never supplies the cluster domain.
func (t *Template) Match(host string) []string {
	isService := func(name string) bool { return ShortName(name) != name }
	match := t.pattern.FindStringSubmatch(host)
	if match == nil || isService(host) != isService(t.Host) {
		return nil
	}
	return match[1:]
}

// FillPlaceholders replaces the placeholders in a host that have a value.
func FillPlaceholders(host string, values map[string]string) string {
	return placeholder.ReplaceAllStringFunc(host, func(name string) string { return cmp.Or(values[name], name) })
}

// VariableOf returns the usual spelling of a placeholder's variable, such as SECRET_DOMAIN.
func VariableOf(placeholder string) string {
	words := strings.TrimSuffix(strings.TrimPrefix(placeholder, "var-"), ".invalid")
	return strings.ToUpper(strings.ReplaceAll(words, "-", "_"))
}

// WithVariables replaces each placeholder in a host with a reference to its variable.
func WithVariables(host string) string {
	return placeholder.ReplaceAllStringFunc(host, func(name string) string { return "${" + VariableOf(name) + "}" })
}

// resolveTemplate returns the hosts that a name with placeholders can mean.
// Saved traffic has such names instead of a Secret's value, while a cluster has the real hosts.
func (x *Resolver) resolveTemplate(name, namespace string) (hosts []string) {
	t := ParseTemplate(name)
	if t == nil {
		return nil
	}
	for _, view := range x.ViewsFor(namespace) {
		for _, svc := range view.Services {
			if t.Match(svc.Host) != nil && !placeholder.MatchString(svc.Host) {
				hosts = append(hosts, svc.Host)
			}
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}
