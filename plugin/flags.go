package plugin

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/mesh-audit/mesh-audit/internal/load/demo"
	"github.com/mesh-audit/mesh-audit/internal/resource/typo"
)

// acceptAllFlag lets scripts pass --all to a command that never shortens its output.
func acceptAllFlag(cmd *cobra.Command) {
	cmd.Flags().Bool("all", false, "Has no effect, because this command always prints its full output")
	cmd.Flags().Lookup("all").Hidden = true
}

// demoValue is the value of --demo: the name of a demo mesh, or a boolean that selects the default one.
type demoValue string

func (v *demoValue) String() string { return string(*v) }

func (v *demoValue) Type() string { return "name" }

func (v *demoValue) Set(value string) error {
	if enabled, err := strconv.ParseBool(value); enabled {
		value = demo.Names[0]
	} else if err == nil {
		value = ""
	}
	*v = demoValue(value)
	return nil
}

// flagError adds the closest flag name and a pointer to the help to an error from flag parsing.
func flagError(cmd *cobra.Command, err error) error {
	if words := cmd.Flags().Args(); len(words) > 0 && cmd.HasSubCommands() { // the flag might belong to the intended command
		return knownCommand(cmd, words)
	}
	hint := ""
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		var names []string
		cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, "--"+f.Name) })
		hint = didYouMean("--"+unknown.GetSpecifiedName(), names)
	}
	return usageError("%w%s\nSee '%s --help'", err, hint, cmd.CommandPath())
}

func didYouMean(typed string, names []string) string { return typo.Hint(typed, names) }

// alternatives returns "a, b or c".
func alternatives(values []string) string {
	last := len(values) - 1
	if last < 1 {
		return strings.Join(values, "")
	}
	return strings.Join(values[:last], ", ") + " or " + values[last]
}

// onlyOnce refuses a flag that takes one value and is given twice: the first
// would be dropped without a word.
func onlyOnce(flags *pflag.FlagSet) {
	flags.VisitAll(func(f *pflag.Flag) {
		switch f.Value.Type() {
		case "string", "int", "int64", "float32", "duration":
			f.Value = &single{Value: f.Value}
		}
	})
}

// single is the value of a flag that is given once.
type single struct {
	pflag.Value
	set bool
}

// Set refuses the second value.
func (s *single) Set(text string) error {
	if s.set && text != s.String() {
		return fmt.Errorf("the flag accepts only one value and is already set to %s", s.String())
	}
	s.set = true
	return s.Value.Set(text)
}
