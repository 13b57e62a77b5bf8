package lint

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/nginx"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

var nginxSendsHTTP10 = &Rule{
	ID: "MA1043", Name: "nginx-sends-http-1-0", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Service", "Pod", "EnvoyFilter"},
	Run: func(p *Pass) {
		for cluster, snap := range p.input().Clusters() {
			configs := map[snapshot.Key]snapshot.AppConfig{}
			for _, config := range snap.AppConfigs {
				if len(config.NginxUpstreams) > 0 || config.SetsNginxHTTPVersion {
					config.Object.Cluster = cluster
					configs[config.Key()] = config
				}
			}
			for i := 0; len(configs) > 0 && i < len(snap.Workloads); i++ {
				p.checkNginx(&snap.Workloads[i], configs)
			}
		}
	},
}

func (p *Pass) checkNginx(w *snapshot.Workload, configs map[snapshot.Key]snapshot.AppConfig) {
	if w.Mentions == nil {
		return
	}
	severity, version := result.SeverityWarning, w.Mentions.NginxVersion
	if version == "" {
		severity, version = result.SeverityInfo, "before 1.29.7"
	} else if !nginx.DefaultsToHTTP10(version) {
		return
	}
	configOf := func(use snapshot.ConfigMapUse) snapshot.AppConfig {
		return configs[snapshot.Key{Kind: "ConfigMap", Namespace: w.Namespace, Name: use.Name}]
	}
	if slices.ContainsFunc(w.Mentions.ConfigMaps, func(use snapshot.ConfigMapUse) bool { return configOf(use).SetsNginxHTTPVersion }) {
		return
	}
	client := dataplane.Source{Cluster: w.Cluster, Namespace: w.Namespace, Workload: w.Name}
	for _, use := range w.Mentions.ConfigMaps {
		config := configOf(use)
		for _, to := range config.NginxUpstreams {
			if use.Key != "" && use.Key != to.Place || !p.rejectsHTTP10(client, to) {
				continue
			}
			p.Report(result.Finding{
				Severity: severity, Object: config.Object, Field: "data[" + to.Place + "]", Symptom: "426 Upgrade Required",
				Message: fmt.Sprintf("Envoy rejects HTTP/1.0 requests from nginx in %s/%s to %s:%d", w.Namespace, w.Name, to.Host, to.Port),
				Cause:   "By default, nginx " + version + ` proxies requests with HTTP/1.0. Add "proxy_http_version 1.1;" next to proxy_pass.`,
			})
		}
	}
}

// rejectsHTTP10 checks the first Envoy that parses a request. Protocol detection treats HTTP/1.0 as TCP, so the port must declare HTTP.
func (p *Pass) rejectsHTTP10(client dataplane.Source, to snapshot.Address) bool {
	network := p.Ways.Network()
	paths, _ := network.Trace(dataplane.Request{Source: client, Scheme: dataplane.HTTP, Host: to.Host, Port: to.Port})
	if len(paths) == 0 { // the workload has no pods
		return false
	}
	svc := network.Resolve(network.Pod(client), to.Host, to.Port).Registered
	if svc == nil || svc.Port(to.Port) == nil || !svc.Port(to.Port).Protocol.IsHTTP() {
		return false
	}
	for step := range paths[0].Proxies() {
		if step.Envoy.At(calls.Route) == nil {
			continue
		}
		proxy := step.Flow.At.Proxy()
		isPatched := slices.ContainsFunc(dataplane.EnvoyFiltersOf(proxy), func(f *snapshot.EnvoyFilter) bool {
			return strings.Contains(f.Spec.String(), "accept_http_10") || strings.Contains(f.Spec.String(), "acceptHttp10")
		})
		return !proxy.View.Flags.HTTP10 && !proxy.Metadata.HTTP10 && !isPatched
	}
	return false
}

// inManifestsOfOneSide reports a finding about resources that one side cannot show, because it is a cluster or an older snapshot.
func inManifestsOfOneSide(before, after *Pass, f *finding) bool {
	cluster := f.Object.Cluster
	return (f.Rule == "MA1042" || f.Rule == "MA1043") && !inventory.ShowSameManifests(before.input().In(cluster), after.input().In(cluster))
}
