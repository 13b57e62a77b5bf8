package load

import (
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	kjson "sigs.k8s.io/json"
)

const templatePod = `{"apiVersion": "v1", "kind": "Pod",
"metadata": {"name": "web-1", "labels": {"app": "web"}, "deletionGracePeriodSeconds": 3, "finalizers": ["a\\"]},
"spec": {"hostNetwork": true, "priority": 1, "nodeName": "n\u00e9",
  "containers": [{"name": "app", "volumeMounts": [{"name": "token"}], "ports": [{"containerPort": 80}]}]},
"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True", "reason": "x"}], "podIPs": [{"ip": "10.0.0.1"}]}}`

// checkUpdate compares an update with decoding the text on its own. It reports whether the template accepted the text.
func checkUpdate(t *testing.T, template *replicaTemplate, text string) bool {
	t.Helper()
	var want corev1.Pod
	read, valid := appendOnly(nil, []byte(text), runningPod)
	strict, err := kjson.UnmarshalStrict(read, &want)
	valid = valid && json.Valid([]byte(text)) && err == nil && len(strict) == 0
	accepted := template.update([]byte(text))
	if accepted && (!valid || !reflect.DeepEqual(template.pod, want)) {
		t.Fatalf("%s\ngot %+v\nwant %+v (valid: %t)", text, template.pod, want, valid)
	}
	if fresh := new(replicaTemplate).update([]byte(text)); fresh != accepted {
		t.Fatalf("%s\naccepted after another Pod: %t, on its own: %t", text, accepted, fresh)
	}
	return accepted
}

func TestReplicaTemplateAgreesWithDecoder(t *testing.T) {
	replacements := [][2]string{
		{"web-1", "web-2"}, {`"app": "web"`, `"tier": "db"`}, {`{"app": "web"}`, "null"}, {": 3", ": 30"}, {": 3", ": 3.5"}, {": 1,", ": 1x,"},
		{`"hostNetwork": true, `, ""}, {"true", "truee"}, {"true", "false"}, {`"priority"`, `"nodeName"`}, {`"priority"`, `"typo"`},
		{"token", "other"}, {`"token"`, "token"}, {"80", `"80"`}, {"80", "81"}, {`"volumeMounts"`, `"name"`}, {`"x"`, `"y"`},
		{`, "podIPs": [{"ip": "10.0.0.1"}]`, ""}, {`}]}}`, `}], "podIP": "10.0.0.2"}}`}, {`}]}}`, `}],}}`}, {`"Running"`, "null"},
		{`"10.0.0.1"}`, `"10.0.0.3"}, {"ip": "::1"}`}, {`"10.0.0.1"`, "1"}, {`"ip"`, `"IP"`},
		{"\n", "\r\n\t"}, {`"name": "web-1"`, `"name": "a\"b"`},
	}
	rng, template, accepted := rand.New(rand.NewPCG(1, 1)), &replicaTemplate{}, 0 //nolint:gosec // tests must be repeatable
	const pods = 3000
	for range pods {
		text := templatePod
		for range rng.IntN(3) {
			r := replacements[rng.IntN(len(replacements))]
			text = strings.Replace(text, r[0], r[1], 1)
		}
		if checkUpdate(t, template, text) {
			accepted++
		}
	}
	if accepted < pods/2 || accepted == pods {
		t.Errorf("%d of %d Pods were accepted", accepted, pods)
	}
}

func FuzzReplicaTemplate(f *testing.F) {
	f.Add(templatePod, templatePod)
	f.Fuzz(func(t *testing.T, first, second string) {
		template := &replicaTemplate{}
		checkUpdate(t, template, first)
		checkUpdate(t, template, second)
	})
}
