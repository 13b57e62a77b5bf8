package plugin

import (
	"math"

	"github.com/spf13/cobra"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
)

// calibrationFlag is a file that capacity fit saved; empty: none.
type calibrationFlag string

func (f *calibrationFlag) add(cmd *cobra.Command) {
	cmd.Flags().StringVar((*string)(f), "calibration", "", "Adjust the memory estimates with this calibration file, "+
		"created by \"capacity fit --save\"")
	_ = cmd.MarkFlagFilename("calibration", "yaml", "json")
}

// read reads it; nil: there is none.
func (f calibrationFlag) read() (*result.Calibration, error) {
	file := string(f)
	if file == "" {
		return nil, nil
	}
	text, err := userfile.Read(file, userfile.Config)
	if err != nil {
		return nil, usageError("--calibration: %w", err)
	}
	c := &result.Calibration{}
	if err := yaml.UnmarshalStrict(text, c); err != nil {
		return nil, usageError("--calibration: %s: %w", file, err)
	}
	if c.APIVersion != result.APIVersion || c.Kind != result.KindCalibration || !sound(c.Sent) || !sound(c.Published) {
		return nil, usageError("--calibration: %s is not a valid %s (%s). Create one with capacity fit --save",
			file, result.KindCalibration, result.APIVersion)
	}
	return c, nil
}

// sound says whether a line can be one of memory.
func sound(c result.Coeffs) bool {
	return c.Slope > 0 && c.Slope < 1e9 && math.Abs(c.Base) < 1e15
}
