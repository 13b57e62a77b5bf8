package complete_test

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/load/demo"
)

// TestAccepted: an API server that has nothing yet would take the objects one
// after the other. It refuses what is in a namespace that does not exist, a Pod
// that runs as an unknown ServiceAccount, an owner without UID, and cluster IPs
// that are in use, as the first and often the tenth one is.
func TestAccepted(t *testing.T) {
	for _, name := range demo.Names {
		t.Run(name, func(t *testing.T) {
			r, err := demo.Load(context.Background(), name)
			if err != nil {
				t.Fatal(err)
			}
			complete.Apply(r, complete.Options{})
			var out bytes.Buffer
			if err := complete.Write(&out, r); err != nil {
				t.Fatal(err)
			}
			have := map[string]bool{}
			ips := []string{"10.96.0.1", "10.96.0.10"}
			for _, text := range strings.Split(out.String(), "---\n")[1:] {
				var o struct {
					metav1.TypeMeta
					metav1.ObjectMeta `json:"metadata"`
				}
				if err := yaml.Unmarshal([]byte(text), &o); err != nil {
					t.Fatal(err)
				}
				have[o.Kind+" "+o.Namespace+"/"+o.Name] = true
				if o.Namespace != "" && !have["Namespace /"+o.Namespace] {
					t.Errorf("%s %s is before its namespace %s", o.Kind, o.Name, o.Namespace)
				}
				if slices.ContainsFunc(o.OwnerReferences, func(owner metav1.OwnerReference) bool { return owner.UID == "" }) {
					t.Errorf("%s %s has an owner without UID", o.Kind, o.Name)
				}
				switch o.Kind {
				case "Pod":
					pod := corev1.Pod{}
					if err := yaml.Unmarshal([]byte(text), &pod); err != nil {
						t.Fatal(err)
					}
					if account := pod.Spec.ServiceAccountName; !have["ServiceAccount "+o.Namespace+"/"+account] {
						t.Errorf("Pod %s is before its ServiceAccount %s", o.Name, account)
					}
				case "Service":
					service := corev1.Service{}
					if err := yaml.Unmarshal([]byte(text), &service); err != nil {
						t.Fatal(err)
					}
					if ip := service.Spec.ClusterIP; ip != corev1.ClusterIPNone && slices.Contains(ips, ip) {
						t.Errorf("Service %s has %s, which is in use", o.Name, ip)
					}
					ips = append(ips, service.Spec.ClusterIP)
				}
			}
		})
	}
}
