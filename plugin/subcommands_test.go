package plugin

import (
	"testing"

	"k8s.io/cli-runtime/pkg/genericiooptions"
)

// TestCommandAloneHasTheSameFlags also fails if a name in allSubcommands differs from its command's name.
func TestCommandAloneHasTheSameFlags(t *testing.T) {
	all, _ := newRoot(genericiooptions.IOStreams{}, allSubcommands())
	for _, want := range all.Commands() {
		root, _ := newRoot(genericiooptions.IOStreams{}, subcommandsFor([]string{want.Name()}))
		got := root.Commands()
		if len(got) != 1 {
			t.Fatalf("%s: got %d commands, want 1", want.Name(), len(got))
		}
		if got[0].Flags().FlagUsages() != want.Flags().FlagUsages() {
			t.Errorf("%s has other flags without the other commands", want.Name())
		}
	}
}
