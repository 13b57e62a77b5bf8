package validation_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/resource/validation"
)

// proxyDefaults are the required fields of a ProxyConfig. A row overrides one by repeating its key.
const proxyDefaults = "configPath: /c, binaryPath: /b, serviceCluster: a, drainDuration: 45s, discoveryAddress: 'istiod:15012', " +
	"proxyAdminPort: 15000, statusPort: 15020"

func messageOf[Message any](validate func(*Message) []validation.Problem) validator {
	return func(t *testing.T, fields string) []validation.Problem {
		t.Helper()
		message := new(Message)
		decode(t, fields, message)
		return validate(message)
	}
}

func TestMeshConfig(t *testing.T) {
	const defaults = "proxyListenPort: 15001, connectTimeout: 10s, trustDomain: cluster.local, defaultConfig: {" + proxyDefaults + "}"
	check(t, messageOf(validation.MeshConfig), defaults+", %s", "", rows{
		"connectTimeout: 3600s":             valid,
		"connectTimeout: 3601s":             "connectTimeout",
		"protocolDetectionTimeout: 0.0001s": "protocolDetectionTimeout",
		"trustDomain: 'spiffe://a'":         "trustDomain",
		"trustDomainAliases: [a_b]":         "trustDomainAliases",
		"serviceSettings: [{hosts: [a.*]}]": "serviceSettings[0].hosts[0]",
		"meshMTLS: {ecdhCurves: [P-256]}":   "meshMTLS.ecdhCurves",
	})
}

func TestProxyConfig(t *testing.T) {
	check(t, messageOf(validation.ProxyConfig), proxyDefaults+", %s", "", rows{
		"binaryPath: ''":                                    "binaryPath",
		"drainDuration: 1.5s":                               "drainDuration",
		"discoveryAddress: istiod":                          "discoveryAddress",
		"discoveryAddress: 'istiod:0'":                      "discoveryAddress",
		"statsdUdpAddress: 'a_b:1'":                         "statsdUdpAddress",
		"controlPlaneAuthPolicy: INHERIT":                   "controlPlaneAuthPolicy",
		"tracing: {zipkin: {address: '$(HOST_IP):9411'}}":   valid,
		"tracing: {customTags: {a: {literal: {value: b}}}}": valid,
		"tracing: {lightstep: {address: 'a:1'}}":            "tracing.lightstep.accessToken",
		"privateKeyProvider: {}":                            "privateKeyProvider",
		"privateKeyProvider: {qat: {}}":                     "privateKeyProvider.qat.pollDelay",
		"privateKeyProvider: {cryptomb: {pollDelay: 1s}}":   valid,
		"connectionSettings: {httpIdleTimeout: -1s}":        "connectionSettings.httpIdleTimeout",
		"connectionSettings: {httpMaxConcurrentStreams: 0}": "connectionSettings.httpMaxConcurrentStreams",
	})
}

func TestMeshNetworks(t *testing.T) {
	check(t, messageOf(validation.MeshNetworks), "networks: {west: {%s}}", "networks.west", rows{
		"endpoints: [{fromRegistry: west}], gateways: [{address: a.com, port: 15443}]": valid,
		"endpoints: [{fromCidr: west}]":    "endpoints[0].fromCidr",
		"gateways: [{address: 192.0.2.1}]": "gateways[0].port",
	})
}
