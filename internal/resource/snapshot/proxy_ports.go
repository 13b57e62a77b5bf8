package snapshot

import (
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/lib/textscan"
)

// localProxyAddress matches the sidecar's admin, agent, health and metrics ports, in a URL or as arguments of a program such as nc.
var localProxyAddress = textscan.MustCompile(`(?:localhost|127\.0\.0\.1|0\.0\.0\.0|::1\]?)[:/ ]+(15000|15020|15021|15090)\b`)

// proxyPortIn returns the first port of the local sidecar that a text connects to, or 0.
func proxyPortIn(text string) int {
	matches := localProxyAddress.FindAllStringSubmatch(text, 1)
	if matches == nil {
		return 0
	}
	port, _ := strconv.Atoi(matches[0][1]) // the pattern matches only numbers
	return port
}

// proxyPortOf returns a port of the sidecar that the applications of a pod connect to, or 0.
func proxyPortOf(spec *corev1.PodSpec) int {
	for _, containers := range [][]corev1.Container{spec.InitContainers, spec.Containers} {
		for i := range containers {
			if strings.HasPrefix(containers[i].Name, "istio-") {
				continue
			}
			if port := proxyPortIn(commandText(&containers[i])); port != 0 {
				return port
			}
		}
	}
	return 0
}

// commandText joins a container's command, variables, hooks and probes.
func commandText(c *corev1.Container) string {
	words := slices.Concat(c.Command, c.Args)
	for i := range c.Env {
		words = append(words, c.Env[i].Value)
	}
	addAction := func(exec *corev1.ExecAction, get *corev1.HTTPGetAction) {
		if exec != nil {
			words = append(words, exec.Command...)
		}
		if get != nil && get.Port.IntVal >= 15000 && !strings.HasPrefix(get.Path, "/app-") { // the injector rewrites probes to /app-*
			words = append(words, "localhost:"+get.Port.String())
		}
	}
	for _, probe := range []*corev1.Probe{c.StartupProbe, c.ReadinessProbe, c.LivenessProbe} {
		if probe != nil {
			addAction(probe.Exec, probe.HTTPGet)
		}
	}
	if c.Lifecycle != nil {
		for _, hook := range []*corev1.LifecycleHandler{c.Lifecycle.PostStart, c.Lifecycle.PreStop} {
			if hook != nil {
				addAction(hook.Exec, hook.HTTPGet)
			}
		}
	}
	return strings.Join(words, " ")
}
