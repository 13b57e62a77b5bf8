package plugin

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/envoycheck"
)

// envoyFlag is --envoy. No settings file can set it, because Envoy runs the Lua code in the configuration that it validates.
type envoyFlag struct {
	program string
	binary  *envoycheck.Binary
}

func (f *envoyFlag) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.program, "envoy", "",
		"Envoy `binary` that also validates the generated configuration. It runs the Lua code in EnvoyFilters")
}

// open returns the validator, or nil without the flag.
func (f *envoyFlag) open(ctx context.Context) (validator calls.Validator, err error) {
	if f.program == "" {
		return validator, nil
	}
	if f.binary, err = envoycheck.Open(ctx, f.program); err != nil {
		return nil, usageError("--envoy: %w", err)
	}
	return f.binary, nil
}

// finish reports what Envoy did not check. It returns an error if a run of Envoy failed.
func (f *envoyFlag) finish(g *global, gaps *[]result.Gap) error {
	if f.binary == nil {
		return nil
	}
	if err := f.binary.Err(); err != nil {
		return unreadError(fmt.Errorf("--envoy: %w", err))
	}
	for _, note := range f.binary.Notes() {
		*gaps = append(*gaps, result.Gap{Kind: result.Assumed, Text: "--envoy: " + note})
	}
	if warning := f.binary.VersionWarning(); warning != "" {
		g.once("warning: --envoy: " + warning)
	}
	return nil
}
