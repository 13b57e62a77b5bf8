// Package nginx finds the servers to which an nginx configuration proxies requests with the default HTTP version.
// That version is HTTP/1.0 before nginx 1.29.7.
package nginx

import (
	"cmp"
	"maps"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/version"
)

// Upstream is the plaintext destination of a proxy_pass directive.
type Upstream struct {
	Host string
	Port int
	File string
}

// Config describes the files of one ConfigMap.
type Config struct {
	Upstreams []Upstream // to which no proxy_http_version directive applies
	// SetsVersion reports a proxy_http_version directive that other files can inherit.
	SetsVersion bool
	Groups      []string // the names of the upstream blocks, which look like hosts in a URL
}

// token matches a comment, a quoted string, a word or punctuation.
var token = regexp.MustCompile(`#.*|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|(?:\$\{\w+\}|[^\s;{}])+|[;{}]`)

type block struct {
	words                 []string // before the opening brace
	passes                []Upstream
	setsVersion, includes bool
}

type parser struct {
	Config
	groups map[string][]string // the servers of each upstream block
}

// Scan reads the data of a ConfigMap. It omits destinations that depend on variables or on an included file.
func Scan(files map[string]string) Config {
	p := parser{groups: map[string][]string{}}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if text := files[name]; strings.Contains(text, "proxy_") || strings.Contains(text, "upstream ") {
			p.parse(name, text)
		}
	}
	config, seen := Config{SetsVersion: p.SetsVersion, Groups: slices.Sorted(maps.Keys(p.groups))}, map[Upstream]bool{}
	for _, pass := range p.Upstreams {
		if seen[pass] {
			continue
		}
		seen[pass] = true
		servers := p.groups[pass.Host]
		if servers == nil {
			servers = []string{pass.Host}
		}
		for _, server := range servers {
			address := url.URL{Host: strings.ToLower(server)}
			port, err := strconv.ParseUint(cmp.Or(address.Port(), "80"), 10, 16)
			if err == nil && address.Hostname() != "" && !strings.ContainsAny(server, "$/@") {
				config.Upstreams = append(config.Upstreams, Upstream{strings.Clone(address.Hostname()), int(port), pass.File})
			}
		}
	}
	return config
}

func (p *parser) parse(file, text string) {
	stack := []*block{{}}
	var words []string
	for _, word := range token.FindAllString(text, -1) {
		current := stack[len(stack)-1]
		switch {
		case word[0] == '#':
		case word == "{":
			stack, words = append(stack, &block{words: words}), nil
		case word == "}" && len(stack) > 1:
			stack, words = stack[:len(stack)-1], nil
			parent := stack[len(stack)-1]
			parent.passes = append(parent.passes, p.end(current)...)
		case word == ";":
			p.directive(current, file, words)
			words = nil
		default:
			words = append(words, strings.Trim(word, `"'`))
		}
	}
	p.Upstreams = append(p.Upstreams, p.end(stack[0])...)
}

func (p *parser) directive(b *block, file string, words []string) {
	if len(words) < 2 {
		return
	}
	switch name, value := words[0], words[1]; {
	case name == "proxy_http_version":
		b.setsVersion = value != "1.0"
	case name == "include":
		b.includes = b.includes || path.Base(value) != "mime.types"
	case name == "server" && len(b.words) == 2 && b.words[0] == "upstream":
		p.groups[b.words[1]] = append(p.groups[b.words[1]], value)
	case name == "proxy_pass" && strings.HasPrefix(value, "http://"):
		authority, _, _ := strings.Cut(strings.TrimPrefix(value, "http://"), "/")
		b.passes = append(b.passes, Upstream{Host: strings.TrimSuffix(authority, "$request_uri"), File: file})
	}
}

// end returns the destinations of a block that inherit their HTTP version.
func (p *parser) end(b *block) []Upstream {
	isGlobal := len(b.words) == 0 || b.words[0] == "http"
	if b.setsVersion && (isGlobal || b.includes) {
		p.SetsVersion = true
	}
	if b.setsVersion || b.includes && !isGlobal {
		return nil
	}
	return b.passes
}

// image matches the public nginx images, whose tag starts with the version of nginx.
var image = regexp.MustCompile(`(?:^|/)(?:nginx|nginx-unprivileged|openresty)(?::(1\.\d+(?:\.\d+)?)|:[a-z]|@|$)`)

// Version returns the version in the tag of a pod's nginx image. It is "latest" for a floating tag, and empty for other images.
func Version(pod *corev1.PodSpec) string {
	for i := range pod.Containers {
		if match := image.FindStringSubmatch(pod.Containers[i].Image); match != nil {
			return cmp.Or(strings.Clone(match[1]), "latest")
		}
	}
	return ""
}

// DefaultsToHTTP10 reports whether a result of Version is known to be older than 1.29.7.
func DefaultsToHTTP10(tag string) bool {
	v, err := version.ParseGeneric(tag)
	return err == nil && tag != "1.29" && v.LessThan(version.MustParseGeneric("1.29.7"))
}
