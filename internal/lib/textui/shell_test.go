package textui_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

func TestWrappedCommandKeepsItsArguments(t *testing.T) {
	for _, arg := range []string{
		`cat *.yaml | sed -e 's/image: web/image: debug/' -e 's/a:  b/c: d/'`,
		"# don't wrap\nfor f in *; do\n\tsed 's/\\. \"/ /' $f\ndone\n",
	} {
		var script strings.Builder
		textui.New(&script, 30, false).Indent().Shell("printf %s " + shell.QuoteInline(arg) + " ' and more'")
		got, err := exec.Command("bash", "-c", script.String()).Output()
		if string(got) != arg+" and more" {
			t.Errorf("%sprints %q (%v)", script.String(), got, err)
		}
	}
}
