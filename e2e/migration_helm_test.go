package e2e

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// migrationChart is a Helm chart with one template for each resource. The labels of Namespaces, Services and pods are values.
type migrationChart struct {
	*deployment
	directory string
	labels    map[string]json.RawMessage // by the name of the template
}

var labelValues = map[string][]string{
	"Namespace": {"metadata", "labels"}, "Service": {"metadata", "labels"}, "Deployment": {"spec", "template", "metadata", "labels"},
}

func (t migrationTarget) template() string {
	return strings.ToLower(t.Kind) + "." + t.Namespace + "." + t.Name + ".yaml"
}

func (c *migrationChart) path(t migrationTarget) string {
	return filepath.Join(c.directory, "templates", t.template())
}

func (c *migrationChart) marshal(value any) []byte {
	text, err := json.Marshal(value)
	must(c.T, err)
	return text
}

func (c *migrationChart) add(o *unstructured.Unstructured) {
	target := migrationTarget{Kind: o.GetKind(), Namespace: o.GetNamespace(), Name: o.GetName()}
	if field := labelValues[target.Kind]; field != nil {
		labels, _, err := unstructured.NestedStringMap(o.Object, field...)
		must(c.T, errors.Join(err, unstructured.SetNestedField(o.Object, "LABELS", field...)))
		c.labels[target.template()] = json.RawMessage(strings.Replace(string(c.marshal(labels)), "null", "{}", 1))
	}
	value := "{{ index .Values.labels " + strconv.Quote(target.template()) + " | toJson }}"
	text := strings.Replace(string(c.marshal(o.Object)), `"LABELS"`, " "+value+" ", 1)
	must(c.T, os.WriteFile(c.path(target), []byte(text), 0o600))
}

// edit makes the changes of a step in the values and templates.
func (c *migrationChart) edit(step migrationStep) {
	for _, resource := range step.Apply {
		o := &unstructured.Unstructured{}
		must(c.T, o.UnmarshalJSON(resource))
		c.add(o)
	}
	for _, p := range step.Patch {
		if field := labelValues[p.Kind]; field != nil {
			var patch map[string]any
			must(c.T, json.Unmarshal(p.MergePatch, &patch))
			labels, _, err := unstructured.NestedFieldNoCopy(patch, field...)
			must(c.T, err)
			c.labels[p.template()], err = jsonpatch.MergePatch(c.labels[p.template()], c.marshal(labels))
			must(c.T, err)
			continue
		}
		text, err := os.ReadFile(c.path(p))
		must(c.T, err)
		text, err = jsonpatch.MergePatch(text, p.MergePatch)
		must(c.T, errors.Join(err, os.WriteFile(c.path(p), text, 0o600)))
	}
	for _, deletion := range step.Delete {
		must(c.T, os.Remove(c.path(deletion)))
	}
}

func (c *migrationChart) upgrade(title string) {
	must(c.T, os.WriteFile(filepath.Join(c.directory, "values.yaml"), c.marshal(map[string]any{"labels": c.labels}), 0o600))
	helm := exec.CommandContext(c.Context(), "helm", "upgrade", "--install", "store", c.directory,
		"--kubeconfig", c.kubeconfig, "-n", "default")
	if o := finish(c.T, helm); o.status != 0 {
		c.Fatal(o.stderr)
	}
	c.await(title, func() error { return c.passes(migrationRequests...) })
}

// TestAmbientMigrationWithHelm follows suggest --ambient by editing a chart. Neither another upgrade nor a restart may revert a step.
func TestAmbientMigrationWithHelm(t *testing.T) {
	t.Parallel()
	d, _ := startAmbientCluster(t)
	chart := &migrationChart{deployment: d, directory: t.TempDir(), labels: map[string]json.RawMessage{}}
	must(t, os.Mkdir(filepath.Join(chart.directory, "templates"), 0o700))
	must(t, os.WriteFile(filepath.Join(chart.directory, "Chart.yaml"), []byte("{apiVersion: v2, name: store, version: 1.0.0}"), 0o600))
	text, err := os.ReadFile(filepath.Join("testdata", "migration.yaml"))
	must(t, err)
	objects, err := decodeAll(text)
	must(t, err)
	for _, o := range objects {
		chart.add(o)
	}
	chart.upgrade("before the migration")

	for remaining := migrationLength; remaining > 0; remaining-- {
		step := d.migrationSteps(remaining)[0]
		t.Log(step.Title)
		for _, target := range append(step.Patch, step.Delete...) {
			if target.ManagedBy != "Helm release default/store" {
				t.Errorf("%s is managed by %q", target.template(), target.ManagedBy)
			}
		}
		if advice := strings.Join(append(step.Commands, step.Undo...), "\n"); strings.Contains(advice, "kubectl") {
			t.Errorf("Helm would revert this advice:\n%s", advice)
		}
		chart.edit(step)
		chart.upgrade(step.Title)
		d.await("waypoints and policies", func() error { return d.acceptsGenerated(remaining) })
	}
	chart.upgrade("an unchanged upgrade")
	for _, namespace := range []string{"front", "shop"} {
		d.kubectl("rollout", "restart", "deployment", "-n", namespace, "-l", "app.kubernetes.io/managed-by=Helm")
	}
	d.await("a restart", func() error { return d.passes(migrationRequests...) })
	d.migrationSteps(0)
}
