package audit_test

import (
	"context"
	"fmt"
	"log"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/input"
)

func ExampleRun() {
	mesh, err := (&input.Options{Demo: "shop"}).Read(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	prediction, err := audit.Run(mesh.Snapshot, audit.Options{Select: audit.Selection{Namespace: "edge", Workload: "deployment/ingress"}})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(len(prediction.Proxies), "proxies")
	// Output: 2 proxies
}
