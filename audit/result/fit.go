package result

// The kinds of the saved forms of a Fit and a Calibration.
const (
	KindFitReport   = "FitReport"
	KindCalibration = "Calibration"
)

// Fit is a regression of istiod's memory against its load.
type Fit struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Revision   string `json:"revision"`
	Samples    int    `json:"samples"` // number of samples, each covering one pod for 15 minutes
	Pods       int    `json:"pods"`
	// Assumptions behind the regression.
	Assumed []string `json:"assumed"`

	// Regression of measured memory against the memory that mesh-audit predicts. The slope is a correction factor.
	Sent      Line `json:"bySent"`
	Published Line `json:"byConnectionsTimesEndpoints"`

	Connection int64 `json:"connectionBytes"` // memory per additional connection, according to the "bySent" regression
	Before     int64 `json:"rmsBeforeBytes"`  // prediction error before calibration

	// The reason that calibration failed, if it did. In that case, only the "candidates" field is valid.
	Refused string `json:"refused,omitempty"`

	Candidates []Candidate `json:"candidates"` // metrics ranked by their correlation with memory, strongest first
	Taken      []Taken     `json:"series"`
	Gaps       []Gap       `json:"gaps"`
	// The settings that --set-mesh and --set-env simulate, as those flags.
	Simulated []string `json:"simulated,omitempty"`
}

// Line is a least-squares regression of istiod's memory against its load.
// Its standard errors assume independent samples, which is only approximately true.
type Line struct {
	Base       float64 `json:"baseBytes"`
	BaseError  float64 `json:"baseError"`
	Slope      float64 `json:"slope"`
	SlopeError float64 `json:"slopeError"`
	R          float64 `json:"r"`
	RMS        int64   `json:"rmsBytes"`   // root mean square of the residuals
	Worst      int64   `json:"worstBytes"` // the largest residual
	WorstPod   string  `json:"worstPod"`
	// Memory growth in bytes per hour that load does not explain. If set, the base memory is the value at the end of the period.
	Growth float64 `json:"growthBytesPerHour,omitempty"`
	// True if the connection count changed steadily over time, so a memory leak would be counted as connection cost.
	Alike bool `json:"connectionsLikeTime,omitempty"`
}

// Candidate is an exported metric that may correlate with istiod's memory.
type Candidate struct {
	Name     string  `json:"name"`
	Spearman float64 `json:"spearman"` // rank correlation with memory
	Samples  int     `json:"samples"`
}

// Calibration contains the coefficients that "capacity fit" derives from your istiod metrics to adjust memory estimates.
type Calibration struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Sent       Coeffs `json:"bySent"`
	Published  Coeffs `json:"byConnectionsTimesEndpoints"`
}

// Coeffs are the coefficients of a linear regression of istiod's memory against its load.
type Coeffs struct {
	Base  float64 `json:"baseBytes"`
	Slope float64 `json:"slope"`
}

// Calibration is the part that is saved.
func (f *Fit) Calibration() *Calibration {
	return &Calibration{APIVersion: APIVersion, Kind: KindCalibration,
		Sent: Coeffs{f.Sent.Base, f.Sent.Slope}, Published: Coeffs{f.Published.Base, f.Published.Slope}}
}
