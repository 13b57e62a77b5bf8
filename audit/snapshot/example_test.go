package snapshot_test

import (
	"context"
	"fmt"
	"log"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/input"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// One snapshot can serve several predictions.
func ExampleSnapshot() {
	mesh, err := (&input.Options{Demo: "shop"}).Read(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(countProxies(mesh.Snapshot, ""), countProxies(mesh.Snapshot, "missing"))
	// Output: 27 0
}

func countProxies(snap *snapshot.Snapshot, namespace string) int {
	prediction, err := audit.Run(snap, audit.Options{Select: audit.Selection{Namespace: namespace}})
	if err != nil {
		log.Fatal(err)
	}
	return len(prediction.Proxies)
}
