package input

import (
	"path"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/install"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
)

// checkOneCluster rejects an input whose directories install Istio with different cluster IDs and redefine resources.
// If it were read as one cluster, one directory's resources would hide the changes in the others.
func (o *Options) checkOneCluster(files *load.Result) error {
	if len(files.Replaced) == 0 || len(o.Remotes) > 0 { // see warnIfAlsoLocal
		return nil
	}
	clusters := install.DeclaredClusters(files)
	dirs := clusterDirectories(clusters)
	for _, replaced := range files.Replaced {
		if slices.ContainsFunc(dirs, func(dir string) bool { return isBelow(replaced.Source.File, dir) }) {
			return o.asMisuse(&load.Versions{Dirs: dirs, Choices: clusterChoices(clusters, dirs)})
		}
	}
	return nil
}

func isBelow(file, dir string) bool { return strings.HasPrefix(file, dir+"/") }

// clusterDirectories returns the outermost directory of each cluster that contains no other cluster.
// It returns nil unless there are several clusters and each has such a directory.
func clusterDirectories(clusters []install.Cluster) (dirs []string) {
	if len(clusters) < 2 {
		return nil
	}
	for _, c := range clusters {
		shared := func(dir string) bool {
			return dir == path.Dir(dir) ||
				slices.ContainsFunc(clusters, func(other install.Cluster) bool { return other != c && isBelow(other.Source.File, dir) })
		}
		dir := path.Dir(c.Source.File)
		if shared(dir) {
			return nil
		}
		for !shared(path.Dir(dir)) {
			dir = path.Dir(dir)
		}
		dirs = append(dirs, dir)
	}
	return dirs
}

// clusterChoices suggests each primary cluster, together with the other clusters of its mesh.
func clusterChoices(clusters []install.Cluster, dirs []string) (choices []render.Choice) {
	hasPrimary := slices.ContainsFunc(clusters, func(c install.Cluster) bool { return !c.Remote })
	for i, local := range clusters {
		if local.Remote && hasPrimary {
			continue
		}
		choice := render.Choice{Filenames: []string{dirs[i]}, Clusters: []string{local.ID}, Recursive: true}
		for j, other := range clusters {
			if j != i && (other.Remote && other.MeshID == "" || other.MeshID != "" && other.MeshID == local.MeshID) {
				choice.Filenames, choice.Clusters = append(choice.Filenames, dirs[j]), append(choice.Clusters, other.ID)
			}
		}
		choices = append(choices, choice)
	}
	return choices
}
