package plugin

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/json"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/printers"
)

const textFormat = "text"

// outputValue is the value of -o. As in kubectl, the last one wins.
type outputValue struct {
	target   *string  // empty for text
	formats  []string // nil if the value is a file name
	template string   // the whole value, if it is one of kubectl's template formats; target is then "json"
}

func (v *outputValue) String() string { return cmp.Or(v.template, *v.target) }

func (v *outputValue) Type() string {
	if v.formats == nil {
		return "file"
	}
	return "format"
}

func (v *outputValue) Set(value string) error {
	format, _, _ := strings.Cut(value, "=")
	isTemplate := slices.Contains(genericclioptions.NewKubeTemplatePrintFlags().AllowedFormats(), format)
	switch {
	case isTemplate && slices.Contains(v.formats, "json"):
		*v.target, v.template = "json", value
	case value == textFormat && v.formats != nil:
		*v.target, v.template = "", ""
	default:
		*v.target, v.template = value, ""
	}
	return nil
}

// addOutputFlag defines -o with the given formats besides text, the default, for which target is empty.
// A command that prints JSON also gets kubectl's template formats.
func addOutputFlag(cmd *cobra.Command, target *string, formats ...string) {
	formats = append([]string{textFormat}, formats...)
	described := formats
	if slices.Contains(formats, "json") {
		described = slices.Concat(formats, []string{"jsonpath=TEMPLATE", "go-template=TEMPLATE"})
	}
	cmd.Flags().VarP(&outputValue{target: target, formats: formats}, "output", "o", "Output format: "+alternatives(described))
	fixedCompletion(cmd, "output", formats...)
}

// outputFormat returns the -o flag of a command, or nil if it has none that selects a format.
func outputFormat(cmd *cobra.Command) *outputValue {
	if flag := cmd.Flags().Lookup("output"); flag != nil {
		if v, ok := flag.Value.(*outputValue); ok && v.formats != nil {
			return v
		}
	}
	return nil
}

func checkOutputFlag(cmd *cobra.Command) error {
	if v := outputFormat(cmd); v != nil && *v.target != "" && !slices.Contains(v.formats, *v.target) {
		return usageError("unknown output format %q: use %s", *v.target, alternatives(v.formats))
	}
	return nil
}

// printsText reports whether standard output is a report for people.
func printsText(cmd *cobra.Command) bool {
	v := outputFormat(cmd)
	printsYAML := cmd.Name() == "alerts" || cmd.Name() == "test" && cmd.Flags().Changed("write")
	printsFileNames := cmd.Flags().Changed("accept")
	return v != nil && (*v.target == "" || *v.target == "wide") && !printsYAML && !printsFileNames
}

// withTemplate runs a command, and passes its JSON through the template of -o, if there is one. The exit code is kept.
func (g *global) withTemplate(cmd *cobra.Command, run func() error) error {
	v := outputFormat(cmd)
	if v == nil || v.template == "" {
		return run()
	}
	printer, err := genericclioptions.NewKubeTemplatePrintFlags().ToPrinter(v.template)
	if err != nil {
		return usageError("-o: %w", err)
	}
	var document bytes.Buffer
	out := g.streams.Out
	g.streams.Out = &document
	err = run()
	g.streams.Out = out
	if document.Len() == 0 {
		return err
	}
	return cmp.Or(printTemplate(out, printer, document.Bytes()), err)
}

func printTemplate(out io.Writer, printer printers.ResourcePrinter, document []byte) error {
	var value any
	if err := json.Unmarshal(document, &value); err != nil {
		return usageError("-o: a template cannot be used here, because the output is not JSON")
	}
	object, isObject := value.(map[string]any)
	if !isObject {
		object = map[string]any{"items": value}
	}
	// On an error, the printers add the whole document to their output or message.
	var text bytes.Buffer
	if err := printer.PrintObj(&unstructured.Unstructured{Object: object}, &text); err != nil {
		reason, _, _ := strings.Cut(err.Error(), ". Printing more information")
		return usageError("-o: %s", reason)
	}
	if _, err := text.WriteTo(out); err != nil {
		return unreadError(fmt.Errorf("cannot write the report: %w", err))
	}
	return nil
}
