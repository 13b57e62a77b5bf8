package saved_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/load/saved"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// TestWrittenSnapshotsReopen varies the size and repetitiveness of a mesh across the reader's decompression limit.
func TestWrittenSnapshotsReopen(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for round := range 24 {
		want := demoMesh(t)
		for i := range 1 + random.IntN(30) {
			pattern := make([]byte, 1<<random.IntN(1+round%16))
			for j := range pattern {
				pattern[j] = byte(random.Uint32())
			}
			want.Snapshot.Unmodelled = append(want.Snapshot.Unmodelled, snapshot.Unmodelled{
				Meta: snapshot.Meta{Kind: "Example", Name: fmt.Sprint(i)},
				Spec: strings.Repeat(string(pattern), random.IntN(256<<10)/len(pattern)),
			})
		}
		got, err := saved.Read(bytes.NewReader(write(t, want)))
		if err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		for i, object := range want.Snapshot.Unmodelled {
			if got.Snapshot.Unmodelled[i].Spec != object.Spec {
				t.Errorf("round %d: object %d changed", round, i)
			}
		}
	}
}
