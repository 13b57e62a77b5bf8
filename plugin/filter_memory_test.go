package plugin_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func TestUnpricedFiltersAreNamed(t *testing.T) {
	wasm := strings.Replace(meshtest.Object("WasmPlugin", "shop/check", "url: 'file:///check.wasm'"),
		"networking.istio.io/v1", "extensions.istio.io/v1alpha1", 1)
	base, head := proxyCaller{}.write(t, ""), proxyCaller{manifests: wasm}.write(t, "")
	for _, args := range [][]string{{"scope", "shop/edge", "-f"}, {"scope", "shop/store", "-f"}, {"diff", base}} {
		for _, file := range []string{base, head} {
			_, out, errs := run(t, append(args, file)...)
			if strings.Contains(strings.Join(strings.Fields(out), " "), "unknown memory of Wasm") != (file == head) {
				t.Errorf("%v, with a WasmPlugin: %t\n%s%s", args, file == head, out, errs)
			}
		}
	}
}
