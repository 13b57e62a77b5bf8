package report

import (
	"fmt"
	"io"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

func fitted(f *result.Fit) part {
	row := func(model, each string, l *result.Line) []string {
		return []string{model, fmt.Sprintf("%s ± %s", bytesText(int64(l.Base)), bytesText(int64(l.BaseError))), each, fmt.Sprintf("%.2f", l.R), memoryText(l.RMS),
			fmt.Sprintf("%s (%s)", memoryText(l.Worst), l.WorstPod)}
	}
	p := part{texts: []string{fmt.Sprintf("istiod revision %s: each additional connection uses %s ± %s of memory.",
		f.Revision, bytesText(f.Connection), bytesText(int64(float64(f.Connection)*f.Sent.SlopeError/f.Sent.Slope)))},
		rows: [][]string{{"MODEL", "FIXED PART", "VARIABLE PART", "CORRELATION", "RMS ERROR", "LARGEST ERROR"},
			row("proxy configuration", fmt.Sprintf("%.2f ± %.2f × the predicted memory", f.Sent.Slope, f.Sent.SlopeError), &f.Sent),
			row("connections × endpoints", bytesText(int64(f.Published.Slope))+" ± "+bytesText(int64(f.Published.SlopeError))+
				" × connections × endpoints", &f.Published)},
		notes: []string{fmt.Sprintf("Without calibration, the root mean square (RMS) error of the memory estimate is %s.",
			memoryText(f.Before)),
			"The value after ± is the standard error. " +
				"The real uncertainty is somewhat higher, because samples from the same pod are not independent."}}
	p.texts = append(p.texts, fmt.Sprintf("The calibrated memory estimate is %.2f times the uncalibrated estimate, %s. "+
		"The typical error is %s.",
		f.Sent.Slope, offsetText(f.Sent.Base), memoryText(f.Sent.RMS)))
	switch {
	case f.Sent.Growth != 0:
		p.texts = append(p.texts, fmt.Sprintf("istiod's memory usage changed by %s per hour, and the number of connections does not explain "+
			"this trend. Either istiod is leaking memory or the size of the mesh changed. The FIXED PART column shows how much memory istiod "+
			"would use with no connections, at the end of the exported period.", bytesText(int64(f.Sent.Growth))))
	case f.Sent.Alike:
		p.texts = append(p.texts, "The calibration assumes that istiod has no memory leak. "+
			"mesh-audit cannot check for a leak, because the number of connections also changed steadily over time.")
	}
	p.texts = append(p.texts, fmt.Sprintf("The calibration is based on %s from %s.",
		count(f.Samples, "sample", "samples"), count(f.Pods, "pod", "pods")))
	return p
}

// Fit writes the fitted memory models and the series that correlate with memory.
func Fit(out io.Writer, f *result.Fit, o ScopeOptions) error {
	p := part{texts: []string{"istiod revision " + f.Revision + ": " + f.Refused}}
	if f.Refused == "" {
		p = fitted(f)
	}
	p.assume(f.Assumed)
	parts := []part{p}
	if len(f.Candidates) > 0 {
		c := part{title: "Correlation with memory", rows: [][]string{{"SPEARMAN", "SERIES", "SAMPLES"}}}
		for _, one := range f.Candidates {
			c.rows = append(c.rows, []string{fmt.Sprintf("%.2f", one.Spearman), one.Name, fmt.Sprint(one.Samples)})
		}
		parts = append(parts, c)
	}
	return printParts(out, append(parts, takenSeries(f.Taken)), f.Gaps, o)
}
