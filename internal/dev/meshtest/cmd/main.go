// Command cmd writes the random meshes of meshtest.Teams to files, for the comparison with istiod.
package main

import (
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func main() {
	count := flag.Uint64("n", 1, "number of meshes")
	dir := flag.String("o", ".", "existing output directory")
	flag.Parse()
	for seed := range *count {
		err := os.WriteFile(filepath.Join(*dir, fmt.Sprintf("teams-%d.yaml", seed)), []byte(meshtest.Teams(seed, 1)[0]), 0o600)
		if err != nil {
			log.Fatal(err)
		}
	}
}
