package plugin

import (
	"testing"

	"github.com/spf13/pflag"
)

func TestRepeatedURLHasNoCredentials(t *testing.T) {
	got := repeatedValue(&pflag.Flag{Name: "prometheus"}, "https://reader:secret@metrics.example/api")
	if want := "https://metrics.example/api"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
