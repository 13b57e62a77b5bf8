package meshaudit_test

import (
	"context"
	"fmt"
	"log"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/complete"
	"github.com/mesh-audit/mesh-audit/audit/fates"
	"github.com/mesh-audit/mesh-audit/audit/lint"
	"github.com/mesh-audit/mesh-audit/audit/load"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

const shop = `
apiVersion: v1
kind: Namespace
metadata: {name: shop, labels: {istio-injection: enabled}}
---
apiVersion: v1
kind: Service
metadata: {name: cart, namespace: shop}
spec: {selector: {app: cart}, ports: [{name: http, port: 80}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: cart, namespace: shop}
spec:
  selector: {matchLabels: {app: cart}}
  template:
    metadata: {labels: {app: cart}}
    spec: {containers: [{name: cart, image: cart}]}
`

// No DestinationRule defines the subset of this route.
const brokenRoute = `
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: cart, namespace: shop}
spec:
  hosts: [cart]
  http: [{route: [{destination: {host: cart, subset: v2}}]}]
`

func readMesh(text string) *snapshot.Snapshot {
	manifests, err := load.Files(context.Background(), load.Options{Filenames: []string{load.Stdin}, Stdin: strings.NewReader(text)})
	if err != nil {
		log.Fatal(err)
	}
	complete.Apply(manifests, complete.Options{})
	return manifests.Snapshot()
}

// This example runs all lint rules on a mesh.
func Example_lint() {
	report, err := lint.Run(readMesh(shop+brokenRoute), lint.Options{})
	if err != nil {
		log.Fatal(err)
	}
	for _, f := range report.Findings {
		fmt.Printf("%s in %s %s: %s\n", f.Name, f.Object.Kind, f.Object.Name, f.Symptom)
	}

	// Output:
	// subset-undefined in VirtualService cart: 503 NC
}

// This example compares a mesh before and after a change, and lists the requests that start to fail.
func Example_compare() {
	predict := func(manifests string) fates.Side {
		computed, err := audit.Compute(readMesh(manifests), audit.Options{Details: true, Messages: true})
		if err != nil {
			log.Fatal(err)
		}
		return fates.Side{Mesh: computed.Mesh(), Audit: computed.Audit}
	}
	base := predict(shop)
	head := predict(shop + brokenRoute)

	diff := audit.Compare(base.Audit, head.Audit, "before", "after")
	fmt.Println("changed proxies:", diff.Summary.Changed)

	// Trace requests through both predictions. This fills in diff.Calls.
	_, err := fates.Compare(base, head, diff, fates.Options{})
	if err != nil {
		log.Fatal(err)
	}
	for _, request := range diff.Calls {
		if request.Fate == result.CallFails {
			fmt.Println("new failure:", request.Call.Host)
		}
	}

	// Output:
	// changed proxies: 1
	// new failure: cart.shop.svc.cluster.local
}
