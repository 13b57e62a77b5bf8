package snapshot

import (
	"cmp"
	"encoding/json"
	"hash/fnv"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mesh-audit/mesh-audit/internal/resource/imageref"
)

// apiDefaults are what the API server writes into a template, and the commas between.
var apiDefaults = strings.NewReplacer(
	",", "", `"creationTimestamp":null`, "", `"terminationMessagePath":"/dev/termination-log"`, "", `"terminationMessagePolicy":"File"`, "",
	`"imagePullPolicy":"Always"`, "", `"imagePullPolicy":"IfNotPresent"`, "", `"restartPolicy":"Always"`, "",
	`"terminationGracePeriodSeconds":30`, "", `"dnsPolicy":"ClusterFirst"`, "", `"schedulerName":"default-scheduler"`, "",
	`"securityContext":{}`, "", `"resources":{}`, "", `"protocol":"TCP"`, "", `"scheme":"HTTP"`, "", `"path":"/"`, "",
	`"timeoutSeconds":1`, "", `"periodSeconds":10`, "", `"successThreshold":1`, "", `"failureThreshold":3`, "",
	`"defaultMode":420`, "", `"apiVersion":"v1"`, "", `"expirationSeconds":3600`, "", `"type":""`, "",
	`"service":null`, `"service":""`, // of a gRPC probe; the stored snapshots of clusters have the digest of the second form
)

// RestartedAtAnnotation is set on a pod template by kubectl rollout restart.
const RestartedAtAnnotation = "kubectl.kubernetes.io/restartedAt"

// RestartedIn returns the Restarted of a Workload with a template.
func RestartedIn(t *corev1.PodTemplateSpec) int64 {
	sum := fnv.New64a()
	_, _ = sum.Write([]byte(t.Annotations[RestartedAtAnnotation])) // a hash returns no error
	return int64(sum.Sum64())
}

// WrittenIn is the Written of a Workload that is made from t: what restarts its pods, but for
// the annotation of kubectl rollout restart, which files do not have.
func WrittenIn(t *corev1.PodTemplateSpec) int64 {
	own := *t
	own.Annotations = maps.Clone(t.Annotations)
	delete(own.Annotations, RestartedAtAnnotation)
	own.Spec.ServiceAccountName = cmp.Or(t.Spec.ServiceAccountName, t.Spec.DeprecatedServiceAccount)
	own.Spec.DeprecatedServiceAccount = ""
	own.Spec.Volumes = withVolumeDefaults(t.Spec.Volumes)
	own.Spec.Containers = withRoundedResources(t.Spec.Containers)
	own.Spec.InitContainers = withRoundedResources(t.Spec.InitContainers)
	text, _ := json.Marshal(own) // plain values: cannot fail
	sum := fnv.New64a()
	_, _ = apiDefaults.WriteString(sum, string(text))
	return int64(sum.Sum64())
}

// withRoundedResources rounds quantities up to thousandths, as the API server does (SetDefaults_ResourceList).
func withRoundedResources(written []corev1.Container) []corev1.Container {
	containers := slices.Clone(written)
	for i := range containers {
		resources := containers[i].Resources.DeepCopy()
		for _, list := range []corev1.ResourceList{resources.Limits, resources.Requests} {
			for name, quantity := range list {
				quantity.RoundUp(resource.Milli)
				list[name] = quantity
			}
		}
		containers[i].Resources = *resources
	}
	return containers
}

// withVolumeDefaults adds the defaults that apiDefaults does not remove (Kubernetes pkg/apis/core/v1/defaults.go).
// Removing them instead would invalidate the digests in the stored snapshots of clusters.
func withVolumeDefaults(written []corev1.Volume) (volumes []corev1.Volume) {
	for i := range written {
		v := written[i].DeepCopy()
		switch {
		case v.VolumeSource == corev1.VolumeSource{}:
			v.EmptyDir = &corev1.EmptyDirVolumeSource{}
		case v.Ephemeral != nil && v.Ephemeral.VolumeClaimTemplate != nil:
			claim := &v.Ephemeral.VolumeClaimTemplate.Spec
			claim.VolumeMode = cmp.Or(claim.VolumeMode, new(corev1.PersistentVolumeFilesystem))
		case v.ISCSI != nil:
			v.ISCSI.ISCSIInterface = cmp.Or(v.ISCSI.ISCSIInterface, "default")
		case v.AzureDisk != nil:
			disk := v.AzureDisk
			disk.CachingMode = cmp.Or(disk.CachingMode, new(corev1.AzureDataDiskCachingReadWrite))
			disk.Kind = cmp.Or(disk.Kind, new(corev1.AzureSharedBlobDisk))
			disk.FSType = cmp.Or(disk.FSType, new("ext4"))
			disk.ReadOnly = cmp.Or(disk.ReadOnly, new(false))
		case v.Image != nil && v.Image.PullPolicy == "":
			v.Image.PullPolicy = defaultPullPolicy(v.Image.Reference)
		}
		volumes = append(volumes, *v)
	}
	return volumes
}

func defaultPullPolicy(image string) corev1.PullPolicy {
	tag := imageref.Tag(image)
	if tag == "latest" || tag == "" && !strings.Contains(image, "@") {
		return corev1.PullAlways
	}
	return corev1.PullIfNotPresent
}
