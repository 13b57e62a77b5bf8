package plugin

import (
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
)

// pathFlags name a file, as do the flags that have a file completion.
var pathFlags = []string{
	"base-mesh-config", "envoy", "mesh-config", "metrics", "save-traffic", "series", "settings", "since", "update",
	"kubeconfig", "certificate-authority", "client-certificate", "client-key",
}

func isPathFlag(flag *pflag.Flag) bool {
	_, isFile := flag.Annotations[cobra.BashCompFilenameExt]
	_, isDirectory := flag.Annotations[cobra.BashCompSubdirsInDir]
	return isFile || isDirectory || slices.Contains(pathFlags, flag.Name)
}

// useSlashes converts the paths in the flags and arguments of a command, so that no later stage sees a Windows separator.
func useSlashes(cmd *cobra.Command, args []string) (err error) {
	if acceptsPaths(cmd) {
		for i := range args {
			args[i] = slashpath.From(args[i])
		}
	}
	cmd.Flags().Visit(func(flag *pflag.Flag) {
		switch {
		case err != nil:
		case flag.Name == "exclude":
			err = convertValue(flag.Value, slashpath.FromPattern)
		case isPathFlag(flag):
			err = convertValue(flag.Value, slashpath.From)
		}
	})
	return err
}

func convertValue(value pflag.Value, convert func(string) string) error {
	switch value := value.(type) {
	case *single:
		return convertValue(value.Value, convert)
	case pflag.SliceValue:
		var converted []string
		for _, item := range value.GetSlice() {
			converted = append(converted, convert(item))
		}
		return value.Replace(converted)
	}
	return value.Set(convert(value.String()))
}
