package edge

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

var (
	// providerAnnotation matches the annotations of load balancers and ingress controllers, including those without a row.
	providerAnnotation = regexp.MustCompile(`(?i)ingress|load-?balanc|proxy-?protocol|^service\.[\w.]*(kubernetes|k8s)\.io/|` +
		`(\b\w?|metal)lb(ipam)?\b|^[^/]*(google|gke|azure|aws|oracle|nginx|haproxy|traefik|kong|contour|apisix|router|zalando)[^/]*/`)

	// inertAnnotation matches bookkeeping, the status that controllers write, and tuning that denies no request.
	// The class annotation and the annotations that istiod or kube-proxy reads are analyzed elsewhere.
	inertAnnotation = regexp.MustCompile(`(?i)[-/.](tags?|description|owner|status|neg-status)$|access-?logs?|cross-zone|draining|` +
		`health.*(interval|timeout|threshold|num-of-probe)|enable-open(telemetry|tracing)|` +
		`^ingress\.kubernetes\.io/(backends|ssl-cert|static-ip|(url|redirect-url)-map)$|forwarding-rule|target-(proxy|pool)$|` +
		`^service\.kubernetes\.io/(backend-service|firewall-rule|healthcheck|topology-)|ip-allocated-from-pool|/load-balancer-(id|address)$|` +
		`^kubernetes\.io/ingress\.class$|^([\w.]*\.)?(istio\.io|cert-manager\.io|argoproj\.io|fluxcd\.io)/|` +
		`^(external-dns|config(management|sync))\.`)

	// unverifiableAnnotation matches addresses and TLS versions, whose effect depends on DNS records and clients.
	unverifiableAnnotation = regexp.MustCompile(`(?i)(ssl|tls)-(negotiation-policy|policy|ciphers)|eip-allocations|(static-ip|pip)-name|` +
		`(balancer-?|/)(ipv[46]|ips)$|ipv[46]-addresses|address-pool`)
	certificateAnnotation = regexp.MustCompile(`cert(ificate)?(-id|-arn|-name)?s?$`)

	// publicValue matches the values that are too short to be credentials.
	publicValue = regexp.MustCompile(`^(true|false|-?\d{1,4})$`)
)

// IsProviderAnnotation reports whether an annotation can change how a load balancer or ingress controller handles requests.
func IsProviderAnnotation(name string) bool {
	return strings.Contains(name, "/") && providerAnnotation.MatchString(name) && !inertAnnotation.MatchString(name)
}

// noDigests is shared, because most Services have no provider annotations.
var noDigests = map[string]string{}

// Digests identifies the values of the provider annotations that Reads omits. They can contain credentials.
// The result is never nil, and must not be modified.
func Digests(annotations map[string]string) map[string]string {
	digests := noDigests
	for name, value := range annotations {
		if !IsProviderAnnotation(name) || Reads(name) {
			continue
		}
		if len(digests) == 0 {
			digests = map[string]string{}
		}
		if !publicValue.MatchString(value) {
			value = fmt.Sprintf("sha256:%.4x", sha256.Sum256([]byte(strings.Join(strings.Fields(value), ""))))
		}
		digests[strings.Clone(name)] = strings.Clone(value)
	}
	return digests
}

// UntracedEdits returns the edited provider annotations whose effect no traced request shows. Those in unverifiable are routine edits
// that depend on something outside any input. isTraced reports whether requests are traced through the product.
func UntracedEdits(before, after map[string]string, isTraced bool) (unmodeled, unverifiable []string) {
	names := slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		old, now := before[name], after[name]
		isRenewal := certificateAnnotation.MatchString(name) && old != "" && now != ""
		staysOff := listenerSetting.MatchString(name) && isOff(old) && isOff(now)
		switch {
		case old == now || !IsProviderAnnotation(name) || isRenewal || staysOff:
		case isTraced && isModeled(name, after):
		case unverifiableAnnotation.MatchString(name):
			unverifiable = append(unverifiable, name)
		default:
			unmodeled = append(unmodeled, name)
		}
	}
	return unmodeled, unverifiable
}

// FirstListenerEdit returns the annotation that earlier releases named for all edits of the annotations that Reads accepts,
// or "" if they reported none. Their acceptance files contain only that name.
func FirstListenerEdit(before, after map[string]string) string {
	for _, name := range slices.Concat(slices.Sorted(maps.Keys(after)), slices.Sorted(maps.Keys(before))) {
		old, now := before[name], after[name]
		isEdited := isOff(old) != isOff(now) || !isOff(now) && old != now && !strings.Contains(name, "cert")
		if isEdited && Reads(name) && !hasRow(name) && !healthCheckPort.MatchString(name) {
			return name
		}
	}
	return ""
}

func isOff(value string) bool { return slices.Contains([]string{"", "false", "off", "none"}, value) }

func isModeled(name string, annotations map[string]string) bool {
	if strings.HasPrefix(name, digitalOcean) && annotations[digitalOcean+"type"] == "" { // the type depends on the load balancer's age
		return false
	}
	return hasRow(name) || healthCheckPort.MatchString(name) || slices.Contains([]string{nginxRegex, albRegex, albOrder}, name)
}
