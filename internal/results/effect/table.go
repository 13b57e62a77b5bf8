package effect

import (
	"cmp"
	"slices"
	"strings"
)

// table has a row for each field of the pod spec, its containers and the Service spec.
// The model reads the image, arguments and environment of Istio's own containers, although they are inert for applications.
var table = rows(
	group{"pod.", Modeled, "", "serviceAccountName serviceAccount nodeName hostNetwork hostname subdomain dnsPolicy"},
	group{"pod.", Inert, "", `volumes ephemeralContainers restartPolicy terminationGracePeriodSeconds activeDeadlineSeconds nodeSelector
		automountServiceAccountToken hostPID hostIPC shareProcessNamespace imagePullSecrets affinity schedulerName tolerations
		priorityClassName priority enableServiceLinks preemptionPolicy overhead topologySpreadConstraints setHostnameAsFQDN
		resourceClaims resources hostnameOverride schedulingGroup evictionResponders`},
	group{"pod.", NotAnalyzed, "It changes how the pod resolves names.", "hostAliases dnsConfig.nameservers"},
	group{"pod.", NotAnalyzed, "An isolated pod can neither send nor receive requests.", "podNetwork"},
	group{"pod.", Unverifiable, "Check that the pod still resolves the short names that it uses.", "dnsConfig.searches dnsConfig.options"},
	group{"pod.", NotAnalyzed, "It can keep Istio from capturing the pod's traffic.", captureFields},
	group{"pod.", Unverifiable, "The pod receives no requests until a controller clears the gate.", "readinessGates schedulingGates"},

	group{"pod.securityContext.", Modeled, "", "runAsUser runAsGroup"},
	group{"pod.securityContext.", Unverifiable, "Check that the proxy can still bind its ports.", "sysctls"},
	group{"pod.securityContext.", Inert, "", `seLinuxOptions windowsOptions runAsNonRoot supplementalGroups supplementalGroupsPolicy
		fsGroup fsGroupChangePolicy seccompProfile appArmorProfile seLinuxChangePolicy`},

	group{"pod.containers.", Modeled, "", "restartPolicy livenessProbe readinessProbe startupProbe"},
	group{"pod.containers.", Inert, "", `name image command args workingDir envFrom env resources resizePolicy restartPolicyRules volumeMounts
		volumeDevices lifecycle terminationMessagePath terminationMessagePolicy imagePullPolicy stdin stdinOnce tty hostCgroupNamespace`},
	group{"pod.containers.ports.", Modeled, "", "name containerPort protocol"},
	group{"pod.containers.ports.", NotAnalyzed, "Clients outside the cluster might connect to this port of the node.", "hostPort hostIP"},
	group{"pod.containers.securityContext.", Modeled, "", "runAsUser runAsGroup"},
	group{"pod.containers.securityContext.", Inert, "", `capabilities privileged seLinuxOptions windowsOptions runAsNonRoot
		readOnlyRootFilesystem allowPrivilegeEscalation procMount seccompProfile appArmorProfile cgroupOptions`},

	group{"service.", Modeled, "", `selector clusterIP clusterIPs type externalName publishNotReadyAddresses ipFamilies ipFamilyPolicy
		internalTrafficPolicy externalTrafficPolicy trafficDistribution loadBalancerSourceRanges`},
	group{"service.", Inert, "", "sessionAffinity sessionAffinityConfig healthCheckNodePort"},
	group{"service.", Unverifiable, "Check that DNS records and load balancers still lead to the Service.",
		"externalIPs loadBalancerIP loadBalancerClass allocateLoadBalancerNodePorts ports.nodePort"},
	group{"service.ports.", Modeled, "", "name protocol appProtocol port targetPort"},
)

// captureFields cannot affect a pod outside the mesh.
const captureFields = "runtimeClassName hostUsers os"

// defaults has the values, as JSON, that mean the same as an unset field.
var defaults = map[string]string{"pod.hostUsers": "true", "pod.os": `{"name":"linux"}`}

// Differs reports whether two values from Untraced can affect a pod differently.
func Differs(path, before, after string, inMesh bool) bool {
	if !inMesh && slices.Contains(strings.Fields(captureFields), strings.TrimPrefix(path, "pod.")) {
		return false
	}
	return cmp.Or(before, defaults[path]) != cmp.Or(after, defaults[path])
}

// group is a shorthand for the rows that differ only in their field. The fields are separated by white space.
type group struct {
	prefix string
	status Status
	advice string
	fields string
}

func rows(groups ...group) map[string]Row {
	out := map[string]Row{}
	for _, g := range groups {
		for field := range strings.FieldsSeq(g.fields) {
			out[g.prefix+field] = Row{g.status, g.advice}
		}
	}
	return out
}
