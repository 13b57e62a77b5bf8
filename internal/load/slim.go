package load

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	kjson "sigs.k8s.io/json"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// decodeRunning fills a Pod that runs, of which there may be a million, with no
// more than what is read of it. It reports false for any other Pod, which
// completion would start and needs all of, and where anything is wrong.
func decodeRunning(it *item, pod *corev1.Pod, last *replicaTemplate) bool {
	raw := it.raw
	if raw == nil {
		var p *problem
		if raw, p = it.json(runningPod); p != nil || len(it.warnings) > 0 {
			return false
		}
	}
	if !last.update(raw) || last.pod.Status.Phase == "" {
		return false
	}
	*pod = last.pod
	pod.Labels, pod.Annotations, pod.OwnerReferences = maps.Clone(pod.Labels), maps.Clone(pod.Annotations), slices.Clone(pod.OwnerReferences)
	pod.Spec.Containers, pod.Spec.InitContainers = slices.Clone(pod.Spec.Containers), slices.Clone(pod.Spec.InitContainers)
	pod.Status.PodIPs = slices.Clone(pod.Status.PodIPs)
	pod.Status.Conditions = slices.DeleteFunc(slices.Clone(pod.Status.Conditions),
		func(c corev1.PodCondition) bool { return c.Type != corev1.PodReady })
	proxy, _ := snapshot.FindProxyContainer(&pod.Spec)
	for i := range pod.Spec.Containers { // only the limits of the proxy are read
		if c := &pod.Spec.Containers[i]; c != proxy {
			c.Resources.Limits = nil
		}
	}
	return true
}

// replicaTemplate holds the previous Pod with its text. Lists are sorted by name, so the next Pod is usually a replica, and only
// the few fields whose text differs have to be checked and decoded.
type replicaTemplate struct {
	pod     corev1.Pod
	members []knownMember
	buffer  []byte
}

// knownMember is a member of the previous Pod, or of its metadata, spec or status.
type knownMember struct {
	key    string
	text   []byte        // the value, as it was written
	read   []byte        // the part of text that was decoded, if it is only a part
	of     *fields       // that are read of it
	target reflect.Value // not valid if the member is not read

	members []knownMember // of the metadata, spec and status
}

// update decodes the fields of runningPod into t.pod. It reports false if the text is not valid, or has an unknown or repeated field.
func (t *replicaTemplate) update(raw []byte) bool {
	decode := func() bool {
		return t.object(raw, 0, reflect.ValueOf(&t.pod).Elem(), runningPod, &t.members) == len(raw)
	}
	if t.members != nil && decode() {
		return true
	}
	t.pod, t.members = corev1.Pod{}, nil
	if !decode() {
		t.members = nil
	}
	return t.members != nil
}

// object decodes the JSON object at i, and returns the index after it, or -1. If there are known members, it must have the same keys.
func (t *replicaTemplate) object(b []byte, i int, into reflect.Value, read *fields, known *[]knownMember) int {
	if i >= len(b) || b[i] != '{' {
		return -1
	}
	first := *known == nil
	for n := 0; ; n++ {
		key, start := memberKey(b, skipSpace(b, i+1))
		if start < 0 {
			return -1
		}
		if first && !addMember(known, string(key), into, read) || n >= len(*known) || (*known)[n].key != string(key) {
			return -1
		}
		if m := &(*known)[n]; read == runningPod && m.of != nil {
			i = t.object(b, start, m.target, m.of, &m.members)
		} else {
			i = t.value(b, start, m)
		}
		if i < 0 {
			return -1
		}
		switch i = skipSpace(b, i); {
		case i < len(b) && b[i] == '}' && n+1 == len(*known):
			return i + 1
		case i == len(b) || b[i] != ',':
			return -1
		}
	}
}

// memberKey returns the key at i and the index of its value, or -1.
func memberKey(b []byte, i int) (key []byte, value int) {
	if i >= len(b) || b[i] != '"' {
		return nil, -1
	}
	end := stringEnd(b, i)
	if end < 0 {
		return nil, -1
	}
	key, ok := unquote(b[i:end])
	if end = skipSpace(b, end); !ok || end >= len(b) || b[end] != ':' {
		return nil, -1
	}
	return key, skipSpace(b, end+1)
}

// addMember reports false for an unknown or repeated key.
func addMember(known *[]knownMember, key string, parent reflect.Value, read *fields) bool {
	of, isRead, unknown := read.field(key)
	if unknown || slices.ContainsFunc(*known, func(m knownMember) bool { return m.key == key }) {
		return false
	}
	m := knownMember{key: key, of: of}
	if isRead {
		m.target = parent.FieldByIndex(read.known[key])
	}
	*known = append(*known, m)
	return true
}

// value decodes the value at i unless the member already has it. It returns the index after the value, or -1.
func (t *replicaTemplate) value(b []byte, i int, m *knownMember) int {
	if end := i + len(m.text); m.text != nil && end < len(b) && bytes.Equal(b[i:end], m.text) && endsScalar(b[end]) {
		return end
	}
	end := jsonEnd(b, i)
	if end < 0 {
		return -1
	}
	text := b[i:end]
	if m.text = text; (!m.target.IsValid() || m.of != nil) && !json.Valid(text) {
		return -1
	}
	if !m.target.IsValid() {
		return end
	}
	if m.of != nil { // replicas often differ only in fields that are not read, such as the names of their volumes
		var ok bool
		if t.buffer, ok = appendOnly(t.buffer[:0], text, m.of); !ok {
			return -1
		}
		if bytes.Equal(t.buffer, m.read) {
			return end
		}
		m.read = append(m.read[:0], t.buffer...)
		text = m.read
	}
	m.target.SetZero() // earlier Pods keep the old value
	problems, err := kjson.UnmarshalStrict(text, m.target.Addr().Interface())
	if err != nil || len(problems) > 0 {
		return -1
	}
	return end
}
