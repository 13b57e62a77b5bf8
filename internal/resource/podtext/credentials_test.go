package podtext

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestCredentialsAreNotHosts(t *testing.T) {
	for _, text := range []string{
		"jdbc:postgresql://db:5432/app?user=me&password=p@secret",
		"postgres://me:p@secret;x@db:5432/app",
		"postgres://me:p@secret,x@db:5432/app",
		"postgres://secret:1234(x@db:5432/app",
		"sqlserver://db:5432;password=p@secret",
	} {
		c := corev1.Container{Args: []string{text}}
		for _, got := range []string{strong(inContainer(c)), strong(Required(&c))} {
			if got != "tcp db 5432" {
				t.Errorf("%s: got %q", text, got)
			}
		}
	}
}
