package plugin

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/decide/verdict"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
)

// reportDirIn returns the value of --report-dir, even if Cobra will reject the command line. It is empty if the user asks for help.
func reportDirIn(root *cobra.Command, args []string) (dir string) {
	cmd, rest, err := root.Find(args)
	if err != nil || cmd.Flags().Lookup("report-dir") == nil {
		return ""
	}
	flags := pflag.NewFlagSet(cmd.Name(), pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.ParseErrorsAllowlist.UnknownFlags = true
	flags.AddFlagSet(cmd.Flags())
	flags.AddFlagSet(root.PersistentFlags())
	err = flags.ParseAll(rest, func(flag *pflag.Flag, value string) error {
		if flag.Name == "report-dir" {
			dir = value
		}
		return nil
	})
	if errors.Is(err, pflag.ErrHelp) {
		return ""
	}
	return dir
}

// clearReportDir removes the files of an earlier run, so that they cannot be mistaken for the result of a run that fails.
func clearReportDir(dir string) error {
	if dir == "" {
		return nil
	}
	for _, name := range []string{"result.env", "report.md", "report.sarif", "report.html"} {
		name = slashpath.Join(dir, name)
		if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() {
			if err := os.Remove(name); err != nil {
				return err
			}
		}
	}
	return nil
}

// writeReportDir implements --report-dir. result.env is written last, so it exists only if the reports are complete.
func (f *diffFlags) writeReportDir(g *global, combined *diffDocument, checked []*verdict.Check) error {
	if err := os.MkdirAll(f.reportDir, 0o777); err != nil {
		return err
	}
	write := func(name, format string) error {
		return userfile.Write(slashpath.Join(f.reportDir, name), 0o666, func(out io.Writer) error { return f.print(g, out, format, combined) })
	}
	if err := errors.Join(write("report.md", "markdown"), write("report.sarif", "sarif"), write("report.html", "html")); err != nil {
		return err
	}
	review, blocked := len(combined.NotChecked) > 0, false
	for _, c := range checked {
		review = review || c.HasAccepted || gate.NeedsReview(c.Report)
		blocked = blocked || gate.BlocksMerge(c.Report)
	}
	return userfile.WriteBytes(slashpath.Join(f.reportDir, "result.env"), fmt.Appendf(nil, "review=%t\nblocked=%t\n", review, blocked), 0o666)
}
