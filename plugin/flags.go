package plugin

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/mesh-audit/mesh-audit/audit/demo"
	"github.com/mesh-audit/mesh-audit/internal/shared/typo"
)

const textFormat = "text"

// outputValue is the value of -o. As in kubectl, the last one wins.
type outputValue struct {
	target  *string  // empty for text
	formats []string // nil if the value is a file name
}

func (v *outputValue) String() string { return *v.target }

func (v *outputValue) Type() string {
	if v.formats == nil {
		return "file"
	}
	return "format"
}

func (v *outputValue) Set(value string) error {
	if value == textFormat && v.formats != nil {
		value = ""
	}
	*v.target = value
	return nil
}

// addOutputFlag defines -o with the given formats besides text, the default, for which target is empty.
func addOutputFlag(cmd *cobra.Command, target *string, formats ...string) {
	formats = append([]string{textFormat}, formats...)
	cmd.Flags().VarP(&outputValue{target, formats}, "output", "o", "Output format: "+alternatives(formats))
	fixedCompletion(cmd, "output", formats...)
}

func checkOutputFlag(cmd *cobra.Command) error {
	flag := cmd.Flags().Lookup("output")
	if flag == nil {
		return nil
	}
	if v, ok := flag.Value.(*outputValue); ok && v.formats != nil && *v.target != "" && !slices.Contains(v.formats, *v.target) {
		return usageError("unknown output format %q: use %s", *v.target, alternatives(v.formats))
	}
	return nil
}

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
