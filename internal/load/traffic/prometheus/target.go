package prometheus

import (
	"errors"
	"net/url"
	"regexp"
	"strings"
)

// Target is a URL or a Service. The zero value asks for discovery.
type Target struct {
	url                      *url.URL
	namespace, service, port string // the port is a name, a number or empty
}

var serviceTarget = regexp.MustCompile(`^([a-z0-9-]+)/([a-z0-9-]+)(?::([a-z0-9-]+))?$`)

// ParseTarget accepts auto, NAMESPACE/SERVICE[:PORT] or a URL. Errors do not repeat the text, because it might contain a password.
func ParseTarget(text string) (Target, error) {
	if text == "auto" {
		return Target{}, nil
	}
	if match := serviceTarget.FindStringSubmatch(text); match != nil {
		return Target{namespace: match[1], service: match[2], port: match[3]}, nil
	}
	address, err := url.Parse(text)
	switch {
	case err != nil, address.Hostname() == "", address.Scheme != "http" && address.Scheme != "https":
		return Target{}, errors.New("specify auto, NAMESPACE/SERVICE[:PORT], or a URL that starts with http:// or https://")
	case strings.ContainsAny(text, "@?#"):
		return Target{}, errors.New("the URL must not contain credentials or parameters, because reports repeat it. " +
			"Specify credentials with --prometheus-config")
	}
	address.Path = strings.TrimSuffix(strings.TrimRight(address.Path, "/"), "/api/v1/query")
	return Target{url: address}, nil
}
