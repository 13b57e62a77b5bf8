package plugin_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// benchmarkChart has the shape of a small public chart: a workload, its Service,
// and optional resources that are switched off. Its templates total about 50 kB.
func benchmarkChart() map[string]string {
	files := map[string]string{
		"Chart.yaml":  "{apiVersion: v2, name: app, version: 1.0.0}",
		"values.yaml": "port: 80\n",
		"templates/_helpers.tpl": `{{- define "labels" -}}
{{ dict "app" .Release.Name "helm.sh/chart" .Chart.Name | toYaml }}
{{- end }}`,
		"templates/app.yaml": `apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ .Release.Name }}}
spec:
  selector: {matchLabels: {app: {{ .Release.Name }}}}
  template:
    metadata:
      labels: {{- include "labels" . | nindent 8 }}
    spec: {containers: [{name: app, image: app, ports: [{containerPort: 8080}]}]}
---
apiVersion: v1
kind: Service
metadata: {name: {{ .Release.Name }}}
spec: {selector: {app: {{ .Release.Name }}}, ports: [{name: http, port: {{ .Values.port }}, targetPort: 8080}]}`,
	}
	for i := range 20 {
		template := fmt.Sprintf("{{- if .Values.part%d.enabled }}\napiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: part%[1]d\n", i) +
			"  labels: {{- include \"labels\" . | nindent 4 }}\ndata:\n"
		files["values.yaml"] += fmt.Sprintf("part%d:\n  enabled: false\n", i)
		for j := range 20 {
			template += fmt.Sprintf("  {{- with .Values.part%d.key%d }}\n"+
				"  key%[2]d: {{ tpl (toYaml .) $ | default \"none\" | trim | quote }}\n  {{- end }}\n", i, j)
			files["values.yaml"] += fmt.Sprintf("  # The setting number %d.\n  key%[1]d: value\n", j)
		}
		files[fmt.Sprintf("templates/part%d.yaml", i)] = template + "{{- end }}\n"
	}
	return files
}

// benchmarkDirectory returns functions that write a file in a new directory, and run a command in its subdirectory repo.
func benchmarkDirectory(b *testing.B) (write func(name, text string), run func(code int, command string) (cpuSeconds float64)) {
	dir := b.TempDir()
	write = func(name, text string) {
		name = filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			b.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			b.Fatal(err)
		}
	}
	run = func(code int, command string) (cpuSeconds float64) {
		args := strings.Fields(command)
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Dir = filepath.Join(dir, "repo")
		if output, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != code {
			b.Fatalf("%s: %v\n%s", command, err, output)
		}
		return (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
	}
	return write, run
}

// BenchmarkReleaseCache compares the CPU time of two runs of diff, for 50 releases of which one changes.
// The first run has an empty cache. Both include the processes that render charts.
func BenchmarkReleaseCache(b *testing.B) {
	write, run := benchmarkDirectory(b)
	release := func(i, port int) {
		write(fmt.Sprintf("repo/app-%d.yaml", i), fmt.Sprintf(`apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: app-%d, namespace: argocd}
spec:
  destination: {namespace: shop}
  source: {repoURL: "https://charts.example.com", chart: app, targetRevision: 1.0.0, helm: {valuesObject: {port: %d}}}`, i, port))
	}
	for name, text := range benchmarkChart() {
		write("charts/app/"+name, text)
	}
	for i := range 50 {
		release(i, 80)
	}
	run(0, "tar -czf ../charts/app-1.0.0.tgz -C ../charts app")
	run(0, "git init -q")
	run(0, "git add -A")
	run(0, "git -c user.name=a -c user.email=a@example.com commit -qm base")
	release(0, 81)
	const diff = "mesh-audit diff --base HEAD -f . -R --chart-dir ../charts --inject shop --fail-on lost"
	var first, second float64
	for b.Loop() {
		b.Setenv("MESH_AUDIT_CACHE_DIR", b.TempDir())
		first += run(1, diff)
		second += run(1, diff)
	}
	b.ReportMetric(first/float64(b.N), "first-cpu-s")
	b.ReportMetric(second/first, "second/first")
}

// BenchmarkValuesTrials compares the CPU time of diff for edits of a chart that has eight values files and no release
// with that for an edit of one of 200 plain applications. Each run has an empty cache.
func BenchmarkValuesTrials(b *testing.B) {
	write, run := benchmarkDirectory(b)
	chart := benchmarkChart()
	for i := range 8 {
		chart[fmt.Sprintf("values-%d.yaml", i)] = fmt.Sprint("port: ", 80+i)
	}
	for name, text := range chart {
		write("repo/chart/"+name, text)
	}
	for i := range 200 {
		write(fmt.Sprintf("repo/app%d.yaml", i), appWithService(fmt.Sprint("shop/app", i)))
	}
	run(0, "git init -q")
	run(0, "git add -A")
	run(0, "git -c user.name=a -c user.email=a@example.com commit -qm base")
	diff := func(file, text, old, replacement string) float64 {
		b.Setenv("MESH_AUDIT_CACHE_DIR", b.TempDir())
		write(file, strings.Replace(text, old, replacement, 1))
		defer write(file, text)
		return run(0, "mesh-audit diff --base HEAD -f . -R --fail-on lost")
	}
	const template, ports, morePorts = "templates/app.yaml", "[{name: http,", "[{name: grpc, port: 90}, {name: http,"
	var ordinary, image, port float64
	for b.Loop() {
		ordinary += diff("repo/app0.yaml", appWithService("shop/app0"), ports, morePorts)
		image += diff("repo/chart/"+template, chart[template], "image: app", "image: new")
		port += diff("repo/chart/"+template, chart[template], ports, morePorts)
	}
	b.ReportMetric(image/ordinary, "image/ordinary")
	b.ReportMetric(port/ordinary, "port/ordinary")
	b.ReportMetric(port/ordinary/8, "rendering/ordinary") // each values file renders another Service
}
