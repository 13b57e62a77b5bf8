package snapshot

// These annotations are on an istiod Deployment that mesh-audit derives from the resource of an installer.
const (
	// SailIstioAnnotation has the name of a Sail Operator Istio resource with the RevisionBased strategy.
	SailIstioAnnotation = "mesh-audit/sail-istio"
	// IstioctlAnnotation is set for an IstioOperator.
	IstioctlAnnotation = "mesh-audit/istioctl"
	// RetainedAnnotation is set in the head of a comparison if the manifests omit the istiod, but applying them does not delete it.
	RetainedAnnotation = "mesh-audit/retained"

	// SailMovesWorkloadsAnnotation occurs only in older snapshots, for updateStrategy.updateWorkloads. The Sail Operator ignores that field.
	SailMovesWorkloadsAnnotation = "mesh-audit/sail-moves-workloads"
)

// installerAnnotations describe how an istiod is installed. They are not a part of its manifest.
var installerAnnotations = []string{
	SidecarCNIAnnotation, SailIstioAnnotation, IstioctlAnnotation, RetainedAnnotation, SailMovesWorkloadsAnnotation,
}
