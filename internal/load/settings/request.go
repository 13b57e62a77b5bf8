package settings

import (
	"slices"
	"strings"
)

// Request is a command line, which the settings complete. Resolve does so for one mesh, and Open for a comparison.
type Request struct {
	Values
	// Typed has the names of the flags on the command line. They take precedence over the settings.
	Typed map[string]bool
	// File is the name of the settings file, or "" for the nearest one. With NoFile, none is read.
	File   string
	NoFile bool
	// Environment selects one environment.
	Environment string
	// NoSavedTraffic ignores the traffic setting, because a flag replaces it or the command uses no traffic data.
	NoSavedTraffic bool
	// Verbose lists the settings that apply, with Sides.Notef.
	Verbose bool

	// These fields apply only to Resolve.

	// Accepts reports whether the command has a flag. The keys of the other flags do not apply.
	Accepts func(flag string) bool
	// NoDefaultEnvironment is true for a command whose usual subject is not the repository.
	NoDefaultEnvironment bool
	// NeedsCluster overlays an environment on the cluster, unless --on is specified.
	NeedsCluster bool

	// These fields apply only to Open.

	// Proposed replaces the settings file of both sides, so that it can be tried before it is committed.
	Proposed *File
	// FromBase lets the base's settings configure the check, so that a change cannot weaken its own check.
	FromBase bool
	// FromMergeBase replaces a base revision with its merge base, if the head is behind it.
	FromMergeBase bool
	// TrafficFiles are the sources of Sides.Traffic.
	TrafficFiles []string
}

// clusterFlags select a cluster as the input.
var clusterFlags = []string{"context", "kubeconfig", "cluster", "server", "only-namespace"}

func (r *Request) typedAny(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return r.Typed[name] })
}

// namesInput reports whether the command line selects an input, so that the default environment does not apply.
func (r *Request) namesInput() bool {
	switch {
	case r.Environment != "", r.Typed["series"]:
		return true
	case r.Typed["render"]: // the command needs the environment's name
		return false
	case r.typedAny("filename", "kustomize"), r.NoDefaultEnvironment:
		return true
	}
	return r.typedAny(clusterFlags...) && !r.typedAny("on", "base")
}

func (r *Request) noteApplied(file File, flags []string) {
	if r.Verbose && len(flags) > 0 {
		r.Sides.Notef("note: %s sets %s", file.Name, strings.Join(flags, " "))
	}
}
