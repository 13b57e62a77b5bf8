package access

import (
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// withToken starts the detail for a JWT. Its issuer follows.
const withToken = "with a JWT from "

// detailsOf returns what a request has apart from its host, path and method, as sorted phrases.
func detailsOf(r *dataplane.Request) (details []string) {
	add := func(kind, name, value string) {
		if claims := tokenDetails(value); claims != nil {
			details = append(details, claims...)
		} else {
			details = append(details, "with "+kind+" "+nameAndValue(name, value))
		}
	}
	for name, values := range r.Header {
		if name != "Host" {
			add("header", strings.ToLower(name), strings.Join(values, ","))
		}
	}
	if _, query, found := strings.Cut(r.Path, "?"); found {
		parameters, _ := url.ParseQuery(query) // keeps the valid parameters
		for name, values := range parameters {
			add("query parameter", name, strings.Join(values, ","))
		}
	}
	if address := r.Source.Address; address.IsValid() && address != calls.Caller {
		details = append(details, "from an address such as "+address.String())
	}
	if r.Certificate {
		details = append(details, strings.TrimSpace("with a client certificate "+r.Subject))
	}
	slices.Sort(details)
	return slices.Compact(details)
}

// HasToken reports whether a request of the search carries a JWT.
func HasToken(r *dataplane.Request) bool {
	return slices.ContainsFunc(detailsOf(r), func(detail string) bool { return strings.HasPrefix(detail, withToken) })
}

func nameAndValue(name, value string) string {
	if value == calls.Anything {
		return name
	}
	return name + ": " + value
}

// tokenDetails describes the JWT in a value, or returns nil. The search writes a token as its claims.
func tokenDetails(value string) (details []string) {
	var claims map[string]any
	if start := strings.IndexByte(value, '{'); start < 0 || json.Unmarshal([]byte(value[start:]), &claims) != nil {
		return nil
	}
	issuer, _ := claims["iss"].(string)
	details = []string{withToken + issuer}
	for name, claim := range claims {
		if name != "iss" && name != "aud" && (name != "sub" || claim != calls.Anything) {
			details = append(details, "with claim "+nameAndValue(name, strings.Trim(fmt.Sprint(claim), "[]")))
		}
	}
	return details
}

// requirementsOf converts the conditions of a way to the fields of a report.
func requirementsOf(way string) (a result.AllowedRequests) {
	for condition := range strings.SplitSeq(way, "\n") {
		if issuer, isToken := strings.CutPrefix(condition, withToken); isToken {
			a.Token, a.Issuer = true, issuer
		} else if condition != "" {
			a.Conditions = append(a.Conditions, condition)
		}
	}
	return a
}
