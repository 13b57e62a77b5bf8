package input_test

import (
	"context"
	"fmt"
	"log"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/input"
	"github.com/mesh-audit/mesh-audit/audit/load"
	"github.com/mesh-audit/mesh-audit/audit/result"
)

func ExampleOptions_read() {
	options := input.Options{Options: load.Options{Filenames: []string{"../demo/shop"}}}
	mesh, err := options.Read(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(len(predict(mesh).Proxies), "proxies")
	// Output: 27 proxies
}

func ExampleSides_read() {
	sides := input.Sides{Base: "../demo/shop", Delete: []string{"svc/shop/cart"}}
	base, head, err := sides.Read(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	for _, edit := range audit.Compare(predict(base), predict(head), base.Label, head.Label).Inputs {
		fmt.Println(edit.Ref().Kind, edit.Ref().Name)
	}
	// Output: Service cart
}

func ExampleOptions_cluster() {
	_, err := new(input.Options).Read(context.Background())
	fmt.Println(err)
	// Output: the library cannot read a cluster. Name manifests, a Git revision or a snapshot file
}

func predict(mesh *input.Mesh) *result.Audit {
	prediction, err := audit.Run(mesh.Snapshot, audit.Options{Details: true})
	if err != nil {
		log.Fatal(err)
	}
	return prediction
}
