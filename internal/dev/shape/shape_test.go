package shape_test

import (
	"bytes"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/shape"
)

func TestMesh(t *testing.T) {
	parameters, err := shape.Parse("http=3 tcp=2 endpoints=4 headless=5")
	if err != nil {
		t.Fatal(err)
	}
	const client = 1
	if pods := bytes.Count(shape.Mesh(parameters), []byte(`"phase"`)); pods != client+(3+2)*4+5 {
		t.Errorf("%d pods", pods)
	}
}

func FuzzParse(f *testing.F) {
	f.Add("http=3 gateway=1")
	f.Add("http=-1 other")
	f.Fuzz(func(t *testing.T, text string) {
		parameters, _ := shape.Parse(text)
		for key, n := range parameters {
			if n < 0 {
				t.Errorf("%s=%d", key, n)
			}
		}
	})
}
