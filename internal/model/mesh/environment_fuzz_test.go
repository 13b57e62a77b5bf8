package mesh

import (
	"strings"
	"testing"
)

// FuzzExpandVariables checks the $(NAME) syntax that Kubernetes documents for the environment variables of a container.
func FuzzExpandVariables(f *testing.F) {
	f.Add("$(POD_NAME).$(UNKNOWN)", "web")
	f.Add("$$(POD_NAME) $( $() $", "$(POD_NAME)")
	f.Fuzz(func(t *testing.T, text, value string) {
		known := map[string]string{"POD_NAME": value}
		escaped := strings.ReplaceAll(text, "$", "$$")
		if got, want := expanded(escaped+"$(POD_NAME)$(UNKNOWN)", known), text+value+"$(UNKNOWN)"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		if got := expanded(text, nil); !strings.Contains(text, "$$") && got != text {
			t.Errorf("without variables, %q became %q", text, got)
		}
	})
}
