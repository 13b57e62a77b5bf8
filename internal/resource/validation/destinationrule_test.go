package validation_test

import (
	"testing"

	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
)

var destinationRule = specOf[networkingv1.DestinationRule]()

func TestDestinationRule(t *testing.T) {
	check(t, destinationRule, "host: '%s'", "spec.host", rows{
		"*":                 valid,
		"*-api.example.com": valid,
		"Example.com.":      valid,
		"":                  itself,
		"a.*.com":           itself,
		"a..com":            itself,
		"a-.com":            itself,
		"192.0.2.1":         itself,
	})
	check(t, destinationRule, "host: cart, %s", "spec", rows{
		"subsets: [{name: a}, {name: b}]":                           valid,
		"subsets: [{name: a}, {name: a}]":                           "subsets[1].name",
		"exportTo: [edge]":                                          valid,
		"workloadSelector: {matchLabels: {a: b}}, exportTo: ['.']":  valid,
		"workloadSelector: {matchLabels: {a: b}}, exportTo: [edge]": "exportTo[0]",
		"workloadSelector: {matchLabels: {a: '*'}}":                 "workloadSelector.matchLabels",
	})
}

func TestTrafficPolicy(t *testing.T) {
	check(t, destinationRule, "host: cart, trafficPolicy: {%s}", "spec.trafficPolicy", rows{
		"": itself,
		"portLevelSettings: [{port: {number: 80}, tls: {}}]":    valid,
		"portLevelSettings: [{port: {number: 80}}]":             "portLevelSettings[0]",
		"portLevelSettings: [{tls: {}}]":                        "portLevelSettings[0].port",
		"tunnel: {targetHost: a.com, targetPort: 1}":            valid,
		"tunnel: {protocol: GET}":                               "tunnel.protocol tunnel.targetHost tunnel.targetPort",
		"outlierDetection: {maxEjectionPercent: 101}":           "outlierDetection.maxEjectionPercent",
		"outlierDetection: {consecutiveLocalOriginFailures: 1}": "outlierDetection.consecutiveLocalOriginFailures",
	})
	check(t, destinationRule, "host: cart, trafficPolicy: {connectionPool: {%s}}", "spec.trafficPolicy.connectionPool", rows{
		"":                          itself,
		"tcp: {idleTimeout: 0s}":    valid,
		"tcp: {idleTimeout: -1s}":   "tcp.idleTimeout",
		"tcp: {maxConnections: -1}": "tcp.maxConnections",
		"http: {h2UpgradePolicy: UPGRADE, useClientProtocol: true}": "http.useClientProtocol",
	})
	check(t, destinationRule, "host: cart, trafficPolicy: {tls: {%s}}", "spec.trafficPolicy.tls", rows{
		"mode: MUTUAL":                                               "clientCertificate",
		"mode: MUTUAL, clientCertificate: /c":                        "privateKey",
		"mode: MUTUAL, credentialName: c":                            valid,
		"mode: MUTUAL, credentialName: c, privateKey: /k":            "credentialName",
		"mode: SIMPLE, insecureSkipVerify: true":                     valid,
		"mode: SIMPLE, insecureSkipVerify: true, caCertificates: /c": "insecureSkipVerify",
		"mode: SIMPLE, credentialName: 'configmap://shop/ca'":        valid,
		"mode: SIMPLE, credentialName: 'configmap://edge/ca'":        "credentialName",
	})
}

func TestLoadBalancer(t *testing.T) {
	const section = "spec.trafficPolicy.loadBalancer"
	check(t, destinationRule, "host: cart, trafficPolicy: {loadBalancer: {%s}}", section, rows{
		"warmup: {duration: 1s, minimumPercent: 100, aggression: 1}":            valid,
		"warmup: {duration: 1s, minimumPercent: 101}":                           "warmup.minimumPercent",
		"warmup: {duration: 1s, aggression: 0}":                                 "warmup.aggression",
		"localityLbSetting: {}, zoneAwareLbSetting: {}":                         "zoneAwareLbSetting",
		"zoneAwareLbSetting: {failoverPriority: [topology.kubernetes.io/zone]}": "zoneAwareLbSetting.failoverPriority[0]",
	})
	check(t, destinationRule, "host: cart, trafficPolicy: {loadBalancer: {consistentHash: {%s}}}", section+".consistentHash", rows{
		"httpCookie: {name: a, attributes: [{name: b}]}": valid,
		"httpCookie: {}": "httpCookie.name",
		"httpCookie: {name: a, attributes: [{name: b}, {name: b}]}": "httpCookie.attributes[1].name",
		"maglev: {tableSize: 65537}":                                valid,
		"maglev: {tableSize: 65536}":                                "maglev.tableSize",
		"ringHash: {}, minimumRingSize: 1":                          "minimumRingSize",
	})
	check(t, destinationRule, "host: cart, trafficPolicy: {loadBalancer: {localityLbSetting: {%s}}}", section+".localityLbSetting", rows{
		"distribute: [{from: 'eu/*', to: {eu/a: 60, eu/b: 40}}]":                        valid,
		"distribute: [{from: eu, to: {eu: 60}}]":                                        "distribute[0].to",
		"distribute: [{from: eu, to: {eu: 100, us: 0}}]":                                "distribute[0].to.us",
		"distribute: [{from: '*/a', to: {eu: 100}}]":                                    "distribute",
		"distribute: [{from: 'eu/*', to: {eu: 100}}, {from: eu/a, to: {eu: 100}}]":      "distribute",
		"distribute: [{from: eu, to: {eu: 100}}], failover: [{from: eu, to: us}]":       "failover",
		"failover: [{from: eu, to: us}], failoverPriority: [app]":                       valid,
		"failover: [{from: eu, to: us}], failoverPriority: [topology.istio.io/subzone]": "failoverPriority[0]",
		"failover: [{from: eu, to: eu}]":                                                "failover[0]",
		"failover: [{from: eu/a, to: us}]":                                              "failover[0]",
	})
}
