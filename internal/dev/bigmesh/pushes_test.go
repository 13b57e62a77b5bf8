package bigmesh_test

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/dev/bigmesh"
)

// BenchmarkPushes measures scope --pushes relative to scope, for 1,000 services and a log of 100 MB that names every resource.
// Most lines of the log "sizes" are responses, and the log "endpoints" has none.
func BenchmarkPushes(b *testing.B) {
	w := newWorkspace(b)
	for _, shape := range []string{"open", "scoped"} {
		file := shape + ".snap"
		w.run(b, w.generator, "-shape "+shape+" -format snap -o "+file)
		for name, responses := range map[string]int{"sizes": 300, "endpoints": 0} {
			b.Run(shape+"-"+name, func(b *testing.B) {
				writePushLog(b, filepath.Join(w.dir, "istiod.log"), bigmesh.Shapes[shape], responses)
				w.compare(b, "scope --pushes istiod.log -f "+file, "scope -f "+file, "times-scope")
				_, megabytes := w.run(b, w.plugin, "scope -f "+file)
				b.ReportMetric(megabytes, "scope-peak-MB")
			})
		}
	}
}

func writePushLog(b *testing.B, name string, shape bigmesh.Shape, responses int) {
	b.Helper()
	var keys []string
	shape.Endpoints, shape.Proxies = 0, 0
	for object := range shape.Objects() {
		switch o := object.(type) {
		case *corev1.Service:
			host := o.Namespace + "/" + o.Name + "." + o.Namespace + ".svc.cluster.local"
			keys = append(keys, "Endpoints/"+host, "ServiceEntry/"+host)
		case *networkingv1.VirtualService:
			keys = append(keys, "VirtualService/"+o.Namespace+"/"+o.Name)
		case *networkingv1.DestinationRule:
			keys = append(keys, "DestinationRule/"+o.Namespace+"/"+o.Name)
		}
	}
	file, err := os.Create(name)
	if err != nil {
		b.Fatal(err)
	}
	out, random, size := bufio.NewWriter(file), rand.New(rand.NewPCG(1, 1)), 0
	for push := 0; size < 100e6; push++ {
		at := time.Unix(1_800_000_000, 0).Add(time.Duration(push) * 200 * time.Millisecond).UTC().Format("2006-01-02T15:04:05.000000Z")
		logf := func(format string, args ...any) {
			n, _ := fmt.Fprintf(out, at+"\tinfo\tads\t"+format+"\n", args...)
			size += n
		}
		logf("Push debounce stable[%d] 9 for config %s and %d more configs: 100.4ms since last change, 180.2ms since last push, forced=false",
			push+100, keys[push%len(keys)], 1+random.IntN(8))
		logf("XDS: Pushing Services:1020 ConnectedEndpoints:1000 Version:%s/%d", at, push)
		for i := range responses {
			logf("LDS: PUSH for node:pod-%d.shop-0000 resources:40 removed:0 size:49.5kB", i)
		}
	}
	if err := out.Flush(); err != nil {
		b.Fatal(err)
	}
	if err := file.Close(); err != nil {
		b.Fatal(err)
	}
}
