// Package demo embeds the files of the example meshes, which --demo reads.
package demo

import "embed"

// Files has a directory of manifests for each mesh, and their traffic data in traffic/NAME.csv.
//
//go:embed shop gateway-api ambient traffic
var Files embed.FS
