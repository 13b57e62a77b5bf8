package plugin_test

import (
	"context"
	"fmt"
	"io"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/mesh-audit/mesh-audit/plugin"
)

func ExampleMain() {
	args := []string{"diff", "--demo", "--delete", "svc/shop/cart", "--fail-on", "lost"}
	status := plugin.Main(context.Background(), args, genericiooptions.IOStreams{Out: io.Discard, ErrOut: io.Discard})
	fmt.Println("exit code", status)
	// Output: exit code 1
}
