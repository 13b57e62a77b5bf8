package validation_test

import (
	"testing"

	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
)

func TestServiceEntry(t *testing.T) {
	entry := specOf[networkingv1.ServiceEntry]()
	check(t, entry, "%s", "spec", rows{
		"":                                    "hosts",
		"hosts: ['*']":                        "hosts[0]",
		"hosts: ['*.a.com'], exportTo: ['~']": valid,
		"hosts: ['*.a.com'], resolution: DNS": "hosts[0]",
		"hosts: [a.com], ports: [{name: a, number: 1}, {name: b, number: 1}]":                  "ports[1]",
		"hosts: [a.com], ports: [{name: a, number: 1, targetPort: 65536}]":                     "ports[0].targetPort",
		"hosts: [a.com, b.com], resolution: DNS, ports: [{name: a, number: 1, protocol: TCP}]": "ports[0]",
		"hosts: [a.com, b.com], resolution: DNS, ports: [{name: a, number: 1, protocol: TLS}]": valid,
	})
	check(t, entry, "hosts: [a.com], ports: [{name: http, number: 80, protocol: HTTP}], resolution: %s", "spec", rows{
		"NONE, addresses: [192.0.2.0/24]":                                  valid,
		"NONE, addresses: [192.0.2.0/33]":                                  "addresses[0]",
		"NONE, endpoints: [{address: 192.0.2.1}]":                          "endpoints",
		"DNS, addresses: [192.0.2.1, 192.0.2.0/24]":                        "addresses[1]",
		"DNS, endpoints: [{address: b.com, ports: {http: 81}}]":            valid,
		"DNS, endpoints: [{address: b.com, ports: {web: 81}}]":             "endpoints[0].ports.web",
		"DNS_ROUND_ROBIN, endpoints: [{address: b.com}, {address: c.com}]": "endpoints",
		"STATIC, endpoints: [{address: b.com}]":                            "endpoints[0].address",
		"STATIC, endpoints: [{address: 'unix:///run/a'}]":                  valid,
		"STATIC, endpoints: [{address: 192.0.2.1}], workloadSelector: {}":  "endpoints",
		"DYNAMIC_DNS": "hosts[0]",
	})
	check(t, entry, "hosts: ['*.a.com'], resolution: DYNAMIC_DNS, %s", "spec", rows{
		"ports: [{name: a, number: 1, protocol: TLS}]":          valid,
		"ports: [{name: a, number: 1, protocol: TCP}]":          "ports[0].protocol",
		"addresses: [192.0.2.1], endpoints: [{address: b.com}]": "addresses endpoints",
	})
}

func TestWorkloads(t *testing.T) {
	check(t, specOf[networkingv1.WorkloadEntry](), "%s", "spec", rows{
		"":                        "address",
		"network: west":           valid,
		"address: vm.example.com": valid,
		"address: 'unix:///run/a', ports: {http: 80}": "ports",
	})
	check(t, specOf[networkingv1.WorkloadGroup](), "%s", "spec", rows{"": "template", "template: {}": valid})
}
