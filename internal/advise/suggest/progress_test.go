package suggest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/bigmesh"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
)

func TestRunStopsInEachStage(t *testing.T) {
	company := bigmesh.NewCompany(30, 1)
	snap := meshtest.Load(t, company.Manifests)[0]
	for _, stage := range []string{"computing configuration", "drafting", "tracing known", "tracing other"} {
		ctx, cancel := context.WithCancel(t.Context())
		o := Options{Traffic: &traffic.Seen{}, Progressf: func(format string, args ...any) {
			if strings.HasPrefix(fmt.Sprintf(format, args...), stage) {
				cancel()
			}
		}}
		if err := o.Traffic.Read(strings.NewReader(company.Traffic)); err != nil {
			t.Fatal(err)
		}
		if _, err := Run(ctx, snap, o); !errors.Is(err, context.Canceled) {
			t.Errorf("canceled while %s: got %v", stage, err)
		}
		cancel()
	}
}
