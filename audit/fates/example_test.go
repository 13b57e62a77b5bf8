package fates_test

import (
	"context"
	"fmt"
	"log"
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/fates"
	"github.com/mesh-audit/mesh-audit/audit/input"
	"github.com/mesh-audit/mesh-audit/audit/result"
)

func ExampleCompare() {
	sides := input.Sides{Options: input.Options{Demo: "shop"}, Delete: []string{"svc/shop/cart"}}
	before, after, err := sides.Read(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	base, head := predict(before), predict(after)
	requests, err := fates.Compare(base, head, audit.Compare(base.Audit, head.Audit, "before", "after"), fates.Options{})
	if err != nil {
		log.Fatal(err)
	}
	failing := map[string]bool{}
	for _, request := range requests {
		if request.Fate == result.CallFails {
			failing[request.Call.Host] = true
		}
	}
	fmt.Println(slices.Sorted(maps.Keys(failing)))
	// Output: [cart.shop.svc.cluster.local shop.example.com]
}

func predict(mesh *input.Mesh) fates.Side {
	computed, err := audit.Compute(mesh.Snapshot, audit.Options{Details: true, Messages: true})
	if err != nil {
		log.Fatal(err)
	}
	return fates.Side{Mesh: computed.Mesh(), Audit: computed.Audit}
}
