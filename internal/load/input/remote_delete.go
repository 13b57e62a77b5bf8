package input

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// deleteInRemoteManifests removes the resources of --delete from the head's remote manifests, before they are completed.
// It returns the other values of the flag.
func (c *comparison) deleteInRemoteManifests() (others []string) {
	for _, value := range c.Delete {
		text, name, _ := strings.Cut(value, "@")
		head := c.remoteSets()[1]
		if head[name] != nil && (&reading{files: head[name]().files}).canMerge() {
			files := head[name]().files
			cluster := files.Snapshot()
			if key, err := findKey(overlay.Keys(cluster, func(*snapshot.Meta) bool { return true }), text, c.Namespace); err == nil {
				left := &remoteReading{files: overlay.Merge(files, cluster, &load.Result{}, overlay.Options{Delete: []snapshot.Key{key}})}
				head[name] = func() *remoteReading { return left }
				continue
			}
		}
		others = append(others, value)
	}
	return others
}

// deleteInRemotes applies the values of --delete that end in the @CLUSTER of a remote cluster.
func (c *comparison) deleteInRemotes(head *Mesh, values []string) error {
	for _, value := range values {
		text, name, qualified := strings.Cut(value, "@")
		if !qualified || name == mesh.LocalCluster(head.Snapshot) {
			continue
		}
		cluster := head.Snapshot.OfCluster(name)
		if cluster == head.Snapshot {
			if c.remoteSets()[1][name] != nil { // a gap reports that it could not be read
				continue
			}
			return misuse("--delete %s: the mesh has no cluster %s. To add a cluster, use --remote", value, name)
		}
		key, err := findKey(overlay.Keys(cluster, func(*snapshot.Meta) bool { return true }), text, c.Namespace)
		if err != nil {
			return err
		}
		cluster = overlay.Apply(cluster, &load.Result{}, overlay.Options{Delete: []snapshot.Key{key}})
		cluster.MarkRemote(name)
		head.Snapshot = head.Snapshot.WithCluster(name, cluster)
	}
	return nil
}
