package conform

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"
)

func TestFollowCachesOnlyAgreement(t *testing.T) {
	const agreement = `{"proxies": 1, "calls": 3, "messages": {"proxies": 1, "counts": {"CDS": 2}}}`
	for name, test := range map[string]struct {
		output, editedFile string
		judgeRuns          int
	}{
		"agreement":          {agreement, "unrelated", 1},
		"another prediction": {agreement, "prediction", 2},
		"another mesh":       {agreement, "mesh.yaml", 2},
		"different routing":  {`{"differences": ["shop/web"]}`, "unrelated", 2},
		"different field":    {`{"messages": {"different": {"shop/web CDS cart": {"connectTimeout": "1s, 2s"}}}}`, "unrelated", 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			check := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			for file, text := range map[string]string{
				"judge": "#!/bin/sh\nprintf x >> runs; cat output", "messages": "#!/bin/sh\ncat prediction",
				"output": test.output, "prediction": "{}", "mesh.yaml": "kind: List",
			} {
				check(os.WriteFile(file, []byte(text), 0o700))
			}
			r := &Runner{Judge: "./judge", Messages: "./messages", Cache: filepath.Join(t.TempDir(), "cache")}
			first, err := r.follow("mesh.yaml")
			check(err)
			check(os.WriteFile(test.editedFile, []byte("edited"), 0o600))
			second, err := r.follow("mesh.yaml")
			check(err)
			if !reflect.DeepEqual(first, second) {
				t.Errorf("got %+v, then %+v", first, second)
			}
			runs, err := os.ReadFile("runs")
			check(err)
			if len(runs) != test.judgeRuns {
				t.Errorf("the judge ran %d times, want %d", len(runs), test.judgeRuns)
			}
		})
	}
}
