package result

import (
	"reflect"
)

// InCluster returns NAME@CLUSTER, or only the name if the cluster is empty.
func InCluster(name, cluster string) string {
	if cluster == "" {
		return name
	}
	return name + "@" + cluster
}

// QualifiedName returns the pod's name, followed by @CLUSTER if the mesh has several clusters.
func (p *Proxy) QualifiedName() string { return InCluster(p.Name, p.Cluster) }

// LocalCluster returns the ID of the local cluster, or "" if the mesh has only one cluster.
func (m *MeshInfo) LocalCluster() string {
	if len(m.Clusters) == 0 {
		return ""
	}
	return m.Clusters[0]
}

// RemoteName returns "" for the local cluster's ID, and any other ID unchanged. The result identifies a cluster on
// both sides of a comparison, even if one side has only the local cluster.
func (m *MeshInfo) RemoteName(cluster string) string {
	if cluster == m.LocalCluster() {
		return ""
	}
	return cluster
}

// RenameCluster changes the cluster of all object references that the given pointers lead to. The analysis leaves the cluster
// of local objects empty, so the plugin fills it in before it prints a report, and clears it after it reads one.
func RenameCluster(from, to string, pointers ...any) {
	for i := 0; from != to && i < len(pointers); i++ {
		renameCluster(reflect.ValueOf(pointers[i]), from, to)
	}
}

func renameCluster(v reflect.Value, from, to string) {
	switch v.Kind() {
	case reflect.Pointer:
		renameCluster(v.Elem(), from, to)
	case reflect.Slice:
		kind := v.Type().Elem().Kind()
		for i := 0; (kind == reflect.Struct || kind == reflect.Pointer) && i < v.Len(); i++ {
			renameCluster(v.Index(i), from, to)
		}
	case reflect.Struct:
		if !v.CanSet() {
			return
		}
		if folded, ok := v.Addr().Interface().(*FoldedChanges); ok {
			folded.edit(func(c *Change) { RenameCluster(from, to, c) })
			return
		}
		if r, ok := v.Addr().Interface().(*Ref); ok && r.Cluster == from && r.Name != "" && r.Kind != "Cluster" && r.Kind != "File" {
			r.Cluster = to
		}
		for i := range v.NumField() {
			renameCluster(v.Field(i), from, to)
		}
	default:
	}
}
