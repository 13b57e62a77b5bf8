package plugin_test

import (
	"fmt"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// serviceEdit returns the manifests of one service before and after an edit. The service is in the namespace of bookService.
type serviceEdit func(name string) (before, after string)

var serviceEdits = []serviceEdit{
	removeService, closeService, openToAll, misspellDependency, nameUndefinedSubset, raiseTimeout, addHosts, addInvalidManifest,
	cutOffClient, openStatus, openStatusAndAll, addHeaderRoute, publish,
}

var commentEnvironments = []string{"dev", "prod", "staging"}

const commentSettings = `fail-on: [lost, unreachable, size>50kB]
environments:
  dev: {filename: [shared, dev]}
  prod: {filename: [shared, prod]}
  staging: {filename: [shared, staging]}
`

var publicGateway = meshtest.GatewayWorkload("books/ingress") +
	meshtest.Object("Service", "books/ingress", "type: LoadBalancer, selector: {app: ingress}, ports: [{name: http, port: 80}]") +
	meshtest.Object("Gateway", "books/public",
		"selector: {app: ingress}, servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ['*.example.com']}]")

func plainBookService(name string) string { return bookService(name, "localhost") }

func closingPolicy(app string, rules ...string) string {
	return meshtest.Object("AuthorizationPolicy", "books/"+app,
		"selector: {matchLabels: {app: "+app+"}}, rules: ["+strings.Join(rules, ", ")+"]")
}

func routeTo(host, subset, timeout string) string {
	return meshtest.Object("VirtualService", "books/"+host,
		"hosts: ["+host+"], http: [{timeout: "+timeout+", route: [{destination: {host: "+host+", "+subset+"}}]}]")
}

func removeService(name string) (before, after string) { return plainBookService(name), "" }

func closeService(name string) (before, after string) {
	return plainBookService(name), plainBookService(name) + closingPolicy(name)
}

func openToAll(name string) (before, after string) {
	after, before = closeService(name)
	return before, after
}

func misspellDependency(name string) (before, after string) {
	return plainBookService(name), bookService(name, "no"+name+".books")
}

func nameUndefinedSubset(name string) (before, after string) {
	return plainBookService(name), plainBookService(name) + routeTo(name, "subset: v9", "1s")
}

func raiseTimeout(name string) (before, after string) {
	return plainBookService(name) + routeTo(name, "", "1s"), plainBookService(name) + routeTo(name, "", "9s")
}

// addHosts makes every proxy grow.
func addHosts(name string) (before, after string) {
	var hosts []string
	for i := range 25 {
		hosts = append(hosts, fmt.Sprintf("%s%d.example", name, i))
	}
	return "", meshtest.Object("ServiceEntry", "books/"+name, "hosts: ["+strings.Join(hosts, ", ")+"]",
		"resolution: DNS, ports: [{number: 443, name: tls, protocol: TLS}]")
}

func addInvalidManifest(name string) (before, after string) {
	return "", meshtest.Object("VirtualService", "books/"+name, "hosts: 7")
}

// cutOffClient breaks a service that another one names.
func cutOffClient(name string) (before, after string) {
	before, after = nameUndefinedSubset(name)
	client := bookService(name+"user", name+".books")
	return before + client, after + client
}

const statusRule = "{from: [{source: {principals: [cluster.local/ns/books/sa/reader]}}], " +
	"to: [{operation: {methods: [GET], paths: [/status]}}]}"

func openStatus(name string) (before, after string) {
	return plainBookService(name) + closingPolicy(name), plainBookService(name) + closingPolicy(name, statusRule)
}

// openStatusAndAll also admits a second client, without a limit.
func openStatusAndAll(name string) (before, after string) {
	workloads := plainBookService(name) + meshtest.Workload{Name: "books/" + name + "job"}.String()
	anyRequest := "{from: [{source: {principals: [cluster.local/ns/books/sa/" + name + "job]}}]}"
	return workloads + closingPolicy(name), workloads + closingPolicy(name, statusRule, anyRequest)
}

// addHeaderRoute sends the requests with one header to another service.
func addHeaderRoute(name string) (before, after string) {
	before = plainBookService(name) + plainBookService(name+"beta")
	return before, before + meshtest.Object("VirtualService", "books/"+name, "hosts: ["+name+"]",
		"http: [{match: [{headers: {x-beta: {exact: 'on'}}}], route: [{destination: {host: "+name+"beta}}]}",
		"{route: [{destination: {host: "+name+"}}]}]")
}

func publish(name string) (before, after string) {
	return plainBookService(name), plainBookService(name) + meshtest.Object("VirtualService", "books/"+name,
		"hosts: ["+name+".example.com], gateways: [public], http: [{route: [{destination: {host: "+name+"}}]}]")
}

func unpublish(name string) (before, after string) {
	after, before = publish(name)
	return before, after
}

func addLoadBalancer(name string) (before, after string) {
	before = plainBookService(name)
	return before, strings.Replace(before, "spec: {selector:", "spec: {type: LoadBalancer, selector:", 1)
}
