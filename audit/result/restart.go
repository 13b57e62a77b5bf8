package result

// RestartEffect is a way in which the proxy of a pod's replacement differs from that of the running pod.
type RestartEffect string

// The values of RestartEffect.
const (
	RestartAddsSidecar    RestartEffect = "sidecarAdded"
	RestartRemovesSidecar RestartEffect = "sidecarRemoved"
	RestartChangesVersion RestartEffect = "version"
	RestartChangesConfig  RestartEffect = "settings" // from the mesh configuration or a ProxyConfig
)

// Restart counts the pods for which an effect of the change starts only when they restart. The rest of the report shows them after that.
type Restart struct {
	Effect RestartEffect `json:"effect"` // "sidecarAdded", "sidecarRemoved", "version" or "settings"
	Pods   int           `json:"pods"`
}
