// Command cmd writes a large mesh as YAML or JSON documents, for measurements.
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/dev/bigmesh"
	"github.com/mesh-audit/mesh-audit/internal/load/saved"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "bigmesh:", err)
		os.Exit(1)
	}
}

// options are the command's flags.
type options struct {
	shape   bigmesh.Shape
	format  string
	out     string
	files   int
	measure bool
}

func parse(args []string) (*options, error) {
	o := &options{}
	names := strings.Join(slices.Sorted(maps.Keys(bigmesh.Shapes)), ", ")
	// The shape is read first, since the other flags change it.
	fs := flag.NewFlagSet("bigmesh", flag.ContinueOnError)
	fs.Func("shape", "start from this `shape`: "+names+"; must be the first flag", func(name string) error {
		shape, ok := bigmesh.Shapes[name]
		switch {
		case !ok:
			return fmt.Errorf("valid values are %s", names)
		case fs.NFlag() > 0:
			return errors.New("must be the first flag")
		}
		o.shape = shape
		return nil
	})
	s := &o.shape
	fs.Uint64Var(&s.Seed, "seed", 0, "random seed; the same seed generates the same mesh")
	for _, f := range []struct {
		name, usage string
		value       *int
	}{
		{"namespaces", "number of namespaces, excluding istio-system", &s.Namespaces},
		{"services", "number of Services that have a cluster IP", &s.Services},
		{"endpoints", "total number of endpoints across all Services", &s.Endpoints},
		{"shared", "number of Services that select the same pods", &s.Shared},
		{"proxies", "pods with a sidecar", &s.Proxies},
		{"headless", "headless services", &s.Headless},
		{"headless-pods", "number of pods in each headless Service", &s.HeadlessPods},
		{"sidecars", "namespaces with a Sidecar", &s.Sidecars},
		{"imports", "number of other namespaces that each Sidecar imports", &s.Imports},
		{"gateways", "number of gateways, each with two pods", &s.Gateways},
		{"virtualservices", "VirtualServices", &s.VirtualServices},
		{"rules", "DestinationRules", &s.Rules},
		{"policies", "AuthorizationPolicies", &s.Policies},
		{"faults", "resources with a mistake", &s.Faults},
		{"external", "ServiceEntries", &s.External},
	} {
		fs.Func(f.name, f.usage, func(v string) error {
			_, err := fmt.Sscan(v, f.value)
			return err
		})
	}
	fs.StringVar(&o.format, "format", "json", "output format: json (one object per line), yaml, or snap (a snapshot file)")
	fs.StringVar(&o.out, "o", "-", "output file (- for standard output), or output directory if -files is set")
	fs.IntVar(&o.files, "files", 0, "number of files to split the output into, in the -o directory")
	fs.BoolVar(&o.measure, "measure", false, "print the CPU time needed to analyze the mesh, instead of writing it")
	if err := fs.Parse(args); err != nil {
		return nil, err
	}
	if o.format != "json" && o.format != "yaml" && o.format != "snap" {
		return nil, fmt.Errorf("-format must be json, yaml or snap, not %q", o.format)
	}
	if s.Namespaces < 1 || s.Services < 1 && s.Rules+s.Policies+s.VirtualServices > 0 {
		return nil, errors.New("-namespaces must be at least 1, and -rules, -policies and -virtualservices need -services to be at least 1")
	}
	if o.format == "snap" && o.files > 0 {
		return nil, errors.New("-files cannot be used with -format snap, because a snapshot is a single file")
	}
	return o, nil
}

func run(args []string) error {
	o, err := parse(args)
	if err != nil {
		return err
	}
	if o.measure {
		return measure(o.shape)
	}
	writers, err := o.open()
	if err != nil {
		return err
	}
	if o.format == "snap" {
		if err := saved.Write(writers[0], &saved.Mesh{Snapshot: snapshotOf(o.shape)}); err != nil {
			return err
		}
		return writers[0].Flush()
	}
	i := 0
	for object := range o.shape.Objects() {
		if err := o.write(writers[i%len(writers)], object); err != nil {
			return err
		}
		i++
	}
	for _, w := range writers {
		if err := w.Flush(); err != nil {
			return err
		}
	}
	return nil
}

// open makes the output's files. They are closed when the process ends.
func (o *options) open() ([]*bufio.Writer, error) {
	if o.files <= 0 {
		if o.out == "-" {
			return []*bufio.Writer{bufio.NewWriter(os.Stdout)}, nil
		}
		f, err := os.Create(o.out)
		return []*bufio.Writer{bufio.NewWriter(f)}, err
	}
	if err := os.MkdirAll(o.out, 0o750); err != nil {
		return nil, err
	}
	var writers []*bufio.Writer
	for i := range o.files {
		f, err := os.Create(filepath.Join(o.out, fmt.Sprintf("%05d.%s", i, o.format)))
		if err != nil {
			return nil, err
		}
		writers = append(writers, bufio.NewWriter(f))
	}
	return writers, nil
}

func (o *options) write(w io.Writer, object runtime.Object) error {
	if o.format == "json" {
		return json.NewEncoder(w).Encode(object)
	}
	text, err := yaml.Marshal(object)
	if err == nil {
		_, err = fmt.Fprintf(w, "---\n%s", text)
	}
	return err
}
