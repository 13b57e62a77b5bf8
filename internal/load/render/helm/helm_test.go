package helm

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

func renderTemplate(t *testing.T, template string) string {
	t.Helper()
	pool := &sandbox.Pool{}
	defer pool.Close()
	chart, err := (&Store{}).Load(t.Context(), source.Open(fstest.MapFS{
		"Chart.yaml":          {Data: []byte("{apiVersion: v2, name: app, version: 1.0.0}")},
		"values.schema.json":  {Data: []byte(`{"$ref": "http://127.0.0.1:1/schema.json"}`)},
		".helmignore":         {Data: []byte("*.orig")},
		"files/port":          {Data: []byte("80")},
		"templates/a.yaml":    {Data: []byte(template)},
		"templates/a.orig":    {Data: []byte("ignored: true")},
		"templates/NOTES.txt": {Data: []byte("Thank you")},
		"templates/test.yaml": {Data: []byte("metadata: {annotations: {helm.sh/hook: test}}")},
	}, "."), false)
	if err != nil {
		t.Fatal(err)
	}
	request := &Request{Chart: chart, Name: "app", Values: Values{Parameters: []Parameter{{Name: "large", Value: "10000000"}}}}
	chart.DropUnusedFiles(&request.Values)
	out, err := Render(t.Context(), pool, request, result.Source{})
	docs := out.Documents
	if err != nil || len(docs) != 1 {
		t.Fatalf("got %d documents, want 1: %v", len(docs), err)
	}
	return strings.TrimSpace(string(docs[0].Text))
}

func TestTemplateEnvironment(t *testing.T) {
	for expression, want := range map[string]string{
		`.Capabilities.APIVersions.Has "networking.istio.io/v1/VirtualService"`: "true",
		`.Capabilities.APIVersions.Has "extensions/v1beta1"`:                    "false",
		`lookup "v1" "Secret" "shop" "token" | len`:                             "0",
		`getHostByName "localhost" | len`:                                       "0",
		`.Files.Get "files/port"`:                                               "80",
		`.Values.large`:                                                         "10000000",
	} {
		if got := renderTemplate(t, "{{ "+expression+" }}"); got != want {
			t.Errorf("%s: got %s, want %s", expression, got, want)
		}
	}
}

func TestRenderingIsDeterministic(t *testing.T) {
	const template = `{{ randAlphaNum 9 }} {{ uuidv4 }} {{ now }} {{ (genSignedCert "a" nil nil 1 (genCA "ca" 1)).Cert }}`
	if first, second := renderTemplate(t, template), renderTemplate(t, template); first != second {
		t.Errorf("got %q and then %q", first, second)
	}
}

func TestFindSelectsTheHighestMatchingVersion(t *testing.T) {
	dir := source.Open(fstest.MapFS{"app-1.2.0.tgz": {}, "app-1.10.0.tgz": {}, "app-2.0.0.tgz": {}, "app-crds-3.0.0.tgz": {}}, ".")
	for version, want := range map[string]string{"1.2.0": "app-1.2.0.tgz", "1.x": "app-1.10.0.tgz", "": "app-2.0.0.tgz", "3.0.0": "."} {
		if found := (&Store{}).Find(t.Context(), Reference{Name: "app", Version: version}, dir); found.Path.Base() != want {
			t.Errorf("version %q: got %s, want %s", version, found.Path.Base(), want)
		}
	}
}

func TestArchiveFileLimit(t *testing.T) {
	var archive bytes.Buffer
	zipped := gzip.NewWriter(&archive)
	files, metadata := tar.NewWriter(zipped), "{apiVersion: v2, name: app, version: 1.0.0}"
	err := files.WriteHeader(&tar.Header{Name: "app/Chart.yaml", Size: int64(len(metadata))})
	_, writeErr := files.Write([]byte(metadata))
	for i := range maxChartFiles {
		err = errors.Join(err, files.WriteHeader(&tar.Header{Name: fmt.Sprint("app/files/", i)}))
	}
	if err := errors.Join(err, writeErr, files.Close(), zipped.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := runEngine(&Request{Chart: &Chart{Archive: archive.Bytes()}}); !errors.Is(err, errTooLarge) {
		t.Errorf("got %v, want %v", err, errTooLarge)
	}
}
