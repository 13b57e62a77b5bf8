package e2e

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// nodeServices returns headless Services whose endpoints are nodes. Two of them compete for the same listeners.
func nodeServices() string {
	var endpoints []string
	for i := range 20 {
		endpoints = append(endpoints, fmt.Sprintf("{addresses: [192.0.2.%d]}", 101+i))
	}
	const template = `---
{apiVersion: v1, kind: Service, metadata: {name: %[1]s, namespace: kube-system, annotations: {%[2]s}}, spec: {clusterIP: None, %[3]s}}
---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4, %[3]s, endpoints: [%[4]s],
 metadata: {name: %[1]s, namespace: kube-system, labels: {kubernetes.io/service-name: %[1]s}}}
`
	service := func(name, annotations, port string) string {
		return fmt.Sprintf(template, name, annotations, "ports: ["+port+"]", strings.Join(endpoints, ", "))
	}
	return service("kubelet", "", "{name: https, port: 10250}") + service("old-kubelet", "", "{name: https, port: 10250}") +
		service("node-exporter", `networking.istio.io/exportTo: "*"`, "{name: metrics, port: 9100}")
}

var annotateCommand = regexp.MustCompile(`kubectl annotate .*`)

// reduceInCluster follows the page's steps for a cluster, pastes the commands that suggest prints, and then rolls back.
func (j *journey) reduceInCluster() {
	must(j.T, j.create(j.Context(), []byte(nodeServices())))
	control := startIstiod(j.T, j.cluster, "PILOT_ENABLE_AMBIENT=true") // as the profile in mesh.yaml sets it
	before := j.sentBytes(control)
	steps := commandsIn(pageSection(j.T, "getting-started.md", "Reduce proxy configuration in a cluster"))
	rollback := slices.Index(steps, "kubectl delete -f sidecars.yaml")
	var pasted, restoring []string
	for _, line := range steps[:rollback] {
		if annotateCommand.MatchString(j.run(line)) {
			pasted, restoring = j.hideServices(control, line, before)
		}
	}
	if len(pasted) != 2 || len(restoring) != 1 {
		j.Fatalf("want one command with --overwrite, one without, and one that restores a value, got %q and %q", pasted, restoring)
	}
	j.only("billing/", j.run("kubectl get sidecar -n shop default -o jsonpath={.spec}"))

	j.unread = j.unread[slices.IndexFunc(j.unread, func(s string) bool { return strings.HasPrefix(s, "Check the Sidecars daily") }):]
	j.installDailyCheck()

	j.run(steps[rollback:]...)
	j.run(restoring...)
	for _, command := range pasted {
		if !strings.Contains(command, "--overwrite") {
			j.run(strings.Replace(command, "exportTo=.", "exportTo-", 1))
		}
	}
	j.awaitSentBytes(control, "the rollback", before)
}

// hideServices runs the commands that a suggest command prints for a context whose name needs quotes, and returns them.
// It also returns the commands that restore the overwritten values.
func (j *journey) hideServices(control *istiod, suggest string, before int64) (commands, restoring []string) {
	j.useContext(j.T, "prod's cluster")
	j.useContext(j.T, "prod-eu")
	suggest += ` --context "prod's cluster"`
	saving := j.shell(suggest + " -o 'jsonpath={.notes[?(@.commands)].saving.bytes}'").stdout
	promised, err := strconv.ParseInt(saving, 10, 64)
	must(j.T, err)
	for _, command := range annotateCommand.FindAllString(j.run(suggest), -1) {
		j.only("--context", command)
		if strings.HasSuffix(command, "exportTo=.") {
			commands = append(commands, command)
		} else {
			restoring = append(restoring, command)
		}
	}
	j.run(commands...)
	j.awaitSentBytes(control, "the promised saving", before-promised)
	j.only("OK:", j.run(suggest+" --check"))
	if again := j.run(suggest); annotateCommand.MatchString(again) {
		j.Errorf("a second run prints commands:\n%s", again)
	}
	return commands, restoring
}

// sentBytes returns the size of the configuration that istiod sends to all proxies.
func (j *journey) sentBytes(control *istiod) (total int64) {
	v, _ := verify(j.T, j.cluster, control)
	for _, p := range v.Proxies {
		if p.Bytes.Actual != p.Bytes.Predicted {
			j.Logf("%s/%s gets %d bytes, but %d are predicted: %+v", p.Namespace, p.Name, p.Bytes.Actual, p.Bytes.Predicted, p.Types)
		}
		total += p.Bytes.Actual
	}
	return total
}

func (j *journey) awaitSentBytes(control *istiod, what string, want int64) {
	eventually(j.T, what, func() bool {
		got := j.sentBytes(control)
		j.Logf("%s: istiod sends %d bytes, want %d", what, got, want)
		return got == want
	})
}
