package result

import "slices"

// KindVerifyReport is the kind of the saved form of a Verification.
const KindVerifyReport = "VerifyReport"

// Verification compares the predicted and actual configuration of proxies.
type Verification struct {
	APIVersion string         `json:"apiVersion"`
	Kind       string         `json:"kind"`
	Proxies    []Verified     `json:"proxies"` // results for each proxy, sorted by namespace and name
	Gaps       []Gap          `json:"gaps"`    // limitations of the prediction
	Totals     VerifiedTotals `json:"totals"`
	// The kubeconfig context, if a live cluster was read.
	Context string `json:"context,omitempty"`
	// The settings that --set-mesh and --set-env simulate, as those flags.
	Simulated []string `json:"simulated,omitempty"`
}

// VerifiedTotals counts the proxies that match the prediction, differ from it or could not be read.
type VerifiedTotals struct {
	Proxies int `json:"proxies"`
	Equal   int `json:"equal"`
	Differ  int `json:"differ"`
	Unread  int `json:"unread"` // proxies whose actual configuration could not be read
}

// Verified compares the predicted and actual configuration of one proxy.
type Verified struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	Kind      string `json:"kind"`   // kind of proxy, such as "sidecar", or "router" for a gateway
	Actual    string `json:"actual"` // description of the source of the actual configuration
	Equal     bool   `json:"equal"`
	// The reason that the actual configuration could not be read, if any.
	Unread string `json:"unread,omitempty"`
	// One comparison for each xDS type.
	Types []VerifiedType `json:"types,omitempty"`
	// Predicted and actual size of the proxy's entire configuration; omitted if sizes cannot be compared.
	Bytes *ByteComparison `json:"bytes,omitempty"`
	// Possible causes of differences, limits of the comparison, and updates that Envoy is applying or has rejected.
	May []string `json:"mayExplain,omitempty"`

	// The cluster ID, if the mesh has several clusters.
	Cluster string `json:"cluster,omitempty"`
}

// NotCompared lists those of CommonTypes that were left out; empty: none.
func (v *Verified) NotCompared() []*VerifiedType {
	var out []*VerifiedType
	for i := range v.Types {
		if t := &v.Types[i]; t.NotCompared != "" && slices.Contains(CommonTypes, t.Type) {
			out = append(out, t)
		}
	}
	return out
}

// VerifiedType compares the resources of one xDS type.
type VerifiedType struct {
	Type string `json:"type"`
	// The reason that this type was skipped, if it was.
	NotCompared string            `json:"notCompared,omitempty"`
	Predicted   int               `json:"predicted"`           // predicted number of xDS resources
	Actual      int               `json:"actual"`              // actual number of xDS resources
	Missing     []string          `json:"missing,omitempty"`   // predicted but absent
	Extra       []string          `json:"extra,omitempty"`     // present but not predicted
	Differing   []VerifiedParts   `json:"differing,omitempty"` // xDS resources whose content differs from the prediction
	Resized     []VerifiedResized `json:"resized,omitempty"`   // xDS resources that differ from the prediction only in size
	Bytes       *ByteComparison   `json:"bytes,omitempty"`     // predicted and actual size; omitted if sizes cannot be compared

	// xDS resources whose latest version the proxy has received, but does not use.
	Inactive []VerifiedInactive `json:"inactive,omitempty"`
}

// VerifiedInactive is an xDS resource whose latest version is not in use.
type VerifiedInactive struct {
	Name   string `json:"name"`
	State  string `json:"state"`  // "rejected" or "warming"
	Detail string `json:"detail"` // Envoy's error, or what the resource waits for
}

// ByteComparison is a predicted and an actual size.
type ByteComparison struct {
	Predicted int64 `json:"predicted"`
	Actual    int64 `json:"actual"`
	Within    bool  `json:"within"` // whether the difference is within the tolerance
}

// VerifiedParts is an xDS resource whose components, such as filter chains or virtual hosts, differ from the prediction.
type VerifiedParts struct {
	Name    string `json:"name"`
	Missing []Part `json:"missing,omitempty"` // predicted but absent
	Extra   []Part `json:"extra,omitempty"`   // present but not predicted

	// values that differ although the components match, such as a route's timeout
	Settings []VerifiedSetting `json:"settings,omitempty"`
}

// VerifiedSetting is a value that differs from the prediction.
type VerifiedSetting struct {
	Name      string `json:"name"`      // for example, "timeout of route 1 in virtual host cart.shop.svc.cluster.local:80"
	Predicted string `json:"predicted"` // empty if unset
	Actual    string `json:"actual"`    // empty if unset
}

// VerifiedResized is a resource whose size differs from the prediction.
type VerifiedResized struct {
	Name string `json:"name"`
	ByteComparison
}

// Differs reports whether a type that was compared is not as predicted.
func (t *VerifiedType) Differs() bool {
	return t.NotCompared == "" && (len(t.Missing) > 0 || len(t.Extra) > 0 || len(t.Differing) > 0 || len(t.Inactive) > 0 ||
		t.Bytes != nil && !t.Bytes.Within)
}
