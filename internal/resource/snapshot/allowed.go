package snapshot

import (
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/edge"
	"github.com/mesh-audit/mesh-audit/internal/resource/istiodenv"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// What a snapshot may leave the machine with (a file in a repository, a build's
// artefact) is decided here, by lists of what is allowed: nobody knows the list
// of what is secret.

// keepAnnotation keeps what Istio and the model read of an object's annotations.
func keepAnnotation(key string) bool {
	switch key {
	case SailIstioAnnotation, IstioctlAnnotation, OptInInjectorAnnotation:
		return true
	case SidecarCNIAnnotation, KeepImportsAnnotation, OriginsAnnotation, "ingressclass.kubernetes.io/is-default-class":
		return true
	case "kubernetes.io/ingress.class", AssumedAnnotation, result.IgnoreAnnotation, "resource.opentelemetry.io/service.name", pausedAnnotation, pausedAtAnnotation:
		return true
	}
	if strings.HasPrefix(key, captureDefaultPrefix) {
		return true
	}
	domain, _, found := strings.Cut(key, "/")
	return found && (domain == "istio.io" || strings.HasSuffix(domain, ".istio.io")) || isMembershipAnnotation(key)
}

// annotationFilter is keepAnnotation for one kind. It also keeps the settings of load balancers and ingress controllers.
func annotationFilter(kind string) func(key string) bool {
	if kind == "Service" || kind == "Ingress" || kind == GatewayKind {
		return func(key string) bool { return keepAnnotation(key) || edge.Reads(key) }
	}
	return keepAnnotation
}

// IstiodVariables are istiod's environment variables whose values are analyzed.
var IstiodVariables = istiodenv.Analyzed()

// istiodEnvironment keeps those variables and the unmodeled boolean flags with their values, and the names of other flags.
func istiodEnvironment(env []EnvVar) []EnvVar {
	var out []EnvVar
	for _, e := range env {
		switch {
		case keepsIstiodValue(e.Name):
			out = append(out, e)
		case istiodenv.IsNameStored(e.Name):
			out = append(out, EnvVar{Name: e.Name, From: e.From})
		}
	}
	return out
}

func keepsIstiodValue(name string) bool {
	return IstiodVariables[name] || istiodenv.Lookup(name).Default != ""
}

// OmitsUnmodeledValue reports whether Env lacks a value that can change a proxy's configuration.
func (i *Istiod) OmitsUnmodeledValue() bool {
	return slices.ContainsFunc(i.Env, func(e EnvVar) bool { return isUnmodeledWithoutValue(e.Name) })
}

func isUnmodeledWithoutValue(name string) bool {
	return istiodenv.Lookup(name).Effect == istiodenv.Unmodeled && !keepsIstiodValue(name)
}

// omittedValues lets diff recognize an edit of a value that might be secret. Only an unmodeled variable needs that.
func omittedValues(env []corev1.EnvVar) (digests map[string]string) {
	for _, e := range env {
		if !isUnmodeledWithoutValue(e.Name) {
			continue
		}
		if digests == nil {
			digests = map[string]string{}
		}
		digests[e.Name] = effect.Digest(e.Value)
	}
	return digests
}

// agentVariables are those of a proxy's container that istiod learns from or
// that decide its revision, beside ISTIO_META_ and ISTIO_METAJSON_.
var agentVariables = map[string]bool{
	"PROXY_CONFIG": true, "TRUST_DOMAIN": true, "POD_NAME": true, "POD_NAMESPACE": true,
	"INSTANCE_IP": true, "HOST_IP": true, "SERVICE_ACCOUNT": true, "ISTIO_DUAL_STACK": true,
	"PEER_METADATA_DISCOVERY": true, "ISTIO_DELTA_XDS": true, "XDS_ON_DEMAND": true,
}

var variableReference = regexp.MustCompile(`\$\(([-._a-zA-Z][-._a-zA-Z0-9]*)\)`)

// agentEnvironment keeps a proxy's variables that the model reads, and those
// that their values refer to.
func agentEnvironment(env []corev1.EnvVar) []corev1.EnvVar {
	wanted := map[string]bool{}
	keep := func(name string) bool {
		return strings.HasPrefix(name, "ISTIO_META_") || strings.HasPrefix(name, "ISTIO_METAJSON_") || agentVariables[name] || wanted[name]
	}
	n := 0
	for i := len(env) - 1; i >= 0; i-- { // a reference is to a variable before it
		if !keep(env[i].Name) {
			continue
		}
		n++
		if strings.Contains(env[i].Value, "$(") {
			for _, ref := range variableReference.FindAllStringSubmatch(env[i].Value, -1) {
				wanted[ref[1]] = true
			}
		}
	}
	if n == 0 {
		return nil
	}
	out := make([]corev1.EnvVar, 0, n)
	for i := range env {
		if keep(env[i].Name) {
			out = append(out, env[i])
		}
	}
	return out
}

// KeepImportsAnnotation marks a Sidecar that suggest must not narrow.
const KeepImportsAnnotation = "mesh-audit/keep-imports"

// OriginsAnnotation records which entries suggest has added to a namespace's Sidecar, and which hosts each workload has used.
const OriginsAnnotation = "mesh-audit/origins"
