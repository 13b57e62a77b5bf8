package naming_test

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/model/naming"
)

func TestTemplateMatch(t *testing.T) {
	for _, c := range []struct {
		template, host string
		values         []string
	}{
		{"bank.var-domain.invalid", "bank.corp.example", []string{"corp.example"}},
		{"bank.var-region.var-domain.invalid", "bank.eu.corp.example", []string{"eu", "corp.example"}},
		{"db-var-tenant.example.com", "db-acme.example.com", []string{"acme"}},
		{"*.var-domain.invalid", "*.corp.example", []string{"corp.example"}},
		{"*.var-domain.invalid", "www.corp.example", nil},
		{"bank.var-domain.invalid", "mybank.corp.example", nil},
		{"bank.var-domain.invalid", "bank.billing.svc.cluster.local", nil},
	} {
		if values := naming.ParseTemplate(c.template).Match(c.host); !slices.Equal(values, c.values) {
			t.Errorf("%s in %s: got %q, want %q", c.template, c.host, values, c.values)
		}
	}
}

func FuzzTemplate(f *testing.F) {
	f.Add("bank.var-region.var-domain.invalid")
	f.Add("var-host.invalid")
	f.Fuzz(func(t *testing.T, host string) {
		template := naming.ParseTemplate(host)
		if template != nil && len(template.Match(host)) != len(template.Placeholders) {
			t.Errorf("%q does not match itself", host)
		}
	})
}
