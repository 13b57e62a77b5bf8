package demo_test

import (
	"fmt"
	"io/fs"
	"log"

	"github.com/mesh-audit/mesh-audit/audit/demo"
)

func Example() {
	names, err := fs.Glob(demo.Files, "traffic/*.csv")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(names)
	// Output: [traffic/ambient.csv traffic/gateway-api.csv traffic/shop.csv]
}
