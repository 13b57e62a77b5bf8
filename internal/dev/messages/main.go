// Command messages writes each proxy's predicted xDS resources for the conformance tests.
package main

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/sent"
)

func main() {
	file := flag.String("f", "-", "file with the mesh")
	version := flag.String("istio-version", "", "Istio version, overriding the version in the input")
	remotes := map[string]string{}
	flag.Func("remote", "`NAME=FILE` of another cluster; repeatable", func(value string) error {
		name, path, _ := strings.Cut(value, "=")
		remotes[name] = path
		return nil
	})
	flag.Parse()
	if err := run(*file, *version, remotes, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "messages:", err)
		os.Exit(1)
	}
}

// answer has each message once: many proxies are sent the same.
type answer struct {
	Messages map[string][]byte                       `json:"messages"` // by digest, serialised
	Proxies  map[string]map[string]map[string]string `json:"proxies"`  // "namespace/name", type, name: digest
}

func run(file, version string, remotes map[string]string, out io.Writer) error {
	read, err := load.Files(context.Background(), load.Options{Filenames: []string{file}})
	if err != nil {
		return err
	}
	all := answer{Messages: map[string][]byte{}, Proxies: map[string]map[string]map[string]string{}}
	snap := read.Snapshot()
	snap.Overrides.IstioVersion = version
	for name, path := range remotes {
		if read, err = load.Files(context.Background(), load.Options{Filenames: []string{path}}); err != nil {
			return err
		}
		snap = snap.WithCluster(name, read.Snapshot())
	}
	for _, view := range mesh.New(snap).Views {
		for _, p := range view.Proxies {
			config, err := sent.NewSender(view).To(p)
			if err != nil {
				return err
			}
			id := p.Namespace + "/" + p.Name
			if view.Multicluster() {
				id += "@" + p.ClusterName()
			}
			all.Proxies[id] = map[string]map[string]string{}
			for xdsType, list := range config.Messages {
				names := map[string]string{}
				for _, m := range list {
					text, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
					if err != nil {
						return err
					}
					sum := sha256.Sum256(text)
					digest := hex.EncodeToString(sum[:16])
					_, name := sent.Named(m)
					all.Messages[digest], names[name] = text, digest
				}
				all.Proxies[id][xdsType] = names
			}
		}
	}
	return json.NewEncoder(out).Encode(all)
}
