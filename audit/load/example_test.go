package load_test

import (
	"context"
	"fmt"
	"log"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/load"
)

func ExampleFiles() {
	text := "apiVersion: v1\nkind: Service\nmetadata: {name: cart}\nspec: {ports: 80}\n"
	manifests, err := load.Files(context.Background(), load.Options{Filenames: []string{load.Stdin}, Stdin: strings.NewReader(text)})
	if err != nil {
		log.Fatal(err)
	}
	for _, d := range manifests.Diagnostics {
		fmt.Println("invalid field on line", d.Source.Line)
	}
	// Output: invalid field on line 4
}
