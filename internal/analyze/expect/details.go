package expect

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// Details are optional expectations about what the proxies do to a request. Unset fields are not checked.
type Details struct {
	Location *string `yaml:"location,omitempty"`
	Request  Request `yaml:"request,omitempty"`
	TLS      TLS     `yaml:"tls,omitempty"`
	// Weights and Mirrors list every destination with its percentage. An empty map means that there are none.
	Weights               map[string]float64 `yaml:"weights,omitempty"`
	Mirrors               map[string]float64 `yaml:"mirrors,omitempty"`
	ResponseHeaders       map[string]string  `yaml:"responseHeaders,omitempty"`
	AbsentResponseHeaders []string           `yaml:"absentResponseHeaders,omitempty"`
	CORS                  CORS               `yaml:"cors,omitempty"`
	Timeout               *time.Duration     `yaml:"timeout,omitempty"`
	Retries               Retries            `yaml:"retries,omitempty"`
	Delay                 Delay              `yaml:"delay,omitempty"`
}

// Request is the request that every backend must receive.
type Request struct {
	Host          *string           `yaml:"host,omitempty"`
	Path          *string           `yaml:"path,omitempty"`
	Headers       map[string]string `yaml:"headers,omitempty"`
	AbsentHeaders []string          `yaml:"absentHeaders,omitempty"`
	SNI           *string           `yaml:"sni,omitempty"`
}

// TLS is the expected TLS of the last connection.
type TLS struct {
	Mode *string `yaml:"mode,omitempty"`
}

// CORS is the expected result of the CORS policy.
type CORS struct {
	Allowed *bool `yaml:"allowed,omitempty"`
}

// Retries is the expected retry policy.
type Retries struct {
	Attempts      *int           `yaml:"attempts,omitempty"`
	PerTryTimeout *time.Duration `yaml:"perTryTimeout,omitempty"`
	RetryOn       *string        `yaml:"retryOn,omitempty"`
	Codes         []int          `yaml:"codes,omitempty"`
}

// Delay is the expected injected delay.
type Delay struct {
	Duration *time.Duration `yaml:"duration,omitempty"`
	Percent  *float64       `yaml:"percent,omitempty"`
}

// mismatches collects the failed expectations, as pairs of expected and actual values.
type mismatches struct {
	want, have []string
	gaps       []result.Gap // of the explanation
	unknown    string       // why an expectation cannot be checked
}

// isUnknown reports, and records, that an expected detail depends on a number from a Secret.
func (m *mismatches) isUnknown(name string) bool {
	for _, gap := range m.gaps {
		field, ok := effect.SecretField(gap)
		detail := effect.RouteDetail(field)
		_, header, isHeader := strings.Cut(strings.ToLower(name), " header ")
		if ok && detail != "" && (strings.HasPrefix(name, detail) || isHeader && detail == "header" && mayBeHeader(field, header)) {
			m.unknown = gap.Text
			return true
		}
	}
	return false
}

// mayBeHeader uses the fact that only the path of a VirtualService's field contains the header's name.
func mayBeHeader(field, header string) bool {
	return !strings.Contains(field, ".headers.") || strings.Contains(strings.ToLower(field), header)
}

func (m *mismatches) add(field string, want, have any) {
	describe := func(value any) string { return field + ": " + cmp.Or(fmt.Sprint(value), "(none)") }
	if !slices.Contains(m.want, describe(want)) {
		m.want, m.have = append(m.want, describe(want)), append(m.have, describe(have))
	}
}

func equal[T comparable](m *mismatches, field string, want *T, have T) {
	if want != nil && !m.isUnknown(field) && *want != have {
		m.add(field, *want, have)
	}
}

func (d *Details) check(m *mismatches, o *result.Outcome, from result.Caller) {
	duration := func(text string) time.Duration {
		parsed, _ := time.ParseDuration(text) // empty means zero
		return parsed
	}
	retries, delay := cmp.Or(o.Retries, &result.Retries{}), cmp.Or(o.Delay, &result.Delay{})
	equal(m, "location", likeURL(d.Location, o.Location), o.Location)
	equal(m, "cors.allowed", d.CORS.Allowed, o.CORS != nil && o.CORS.Allowed)
	equal(m, "timeout", d.Timeout, duration(o.Timeout))
	equal(m, "retries.attempts", d.Retries.Attempts, retries.Attempts)
	equal(m, "retries.perTryTimeout", d.Retries.PerTryTimeout, duration(retries.PerTryTimeout))
	equal(m, "retries.retryOn", d.Retries.RetryOn, retries.RetryOn)
	if want := d.Retries.Codes; want != nil && !slices.Equal(slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(retries.Codes))) {
		m.add("retries.codes", want, retries.Codes)
	}
	equal(m, "delay.duration", d.Delay.Duration, duration(delay.Duration))
	equal(m, "delay.percent", d.Delay.Percent, delay.Percent)
	var mirrors []result.Answer
	for _, to := range o.Mirrors {
		mirrors = append(mirrors, result.Answer{Service: to.Service, Port: to.Port, Subset: to.Subset, Weight: to.Percent / 100})
	}
	m.percentages("weights", d.Weights, o.AnsweredBy, from)
	m.percentages("mirrors", d.Mirrors, mirrors, from)
	d.checkResponse(m, o)
	if len(o.AnsweredBy) == 0 {
		d.checkBackend(m, &result.Answer{})
	}
	for i := range o.AnsweredBy {
		d.checkBackend(m, &o.AnsweredBy[i])
	}
}

func (d *Details) checkBackend(m *mismatches, a *result.Answer) {
	r := cmp.Or(a.Request, &result.BackendRequest{})
	equal(m, "tls.mode", d.TLS.Mode, cmp.Or(a.TLS, &result.TLS{}).Mode)
	equal(m, "request.host", d.Request.Host, r.Host)
	equal(m, "request.path", likeURL(d.Request.Path, r.Path), r.Path)
	equal(m, "request.sni", d.Request.SNI, r.SNI)
	m.headers("request header ", d.Request.Headers, d.Request.AbsentHeaders, r.Headers)
}

func (d *Details) checkResponse(m *mismatches, o *result.Outcome) {
	have := map[string]string{}
	for _, name := range d.AbsentResponseHeaders {
		name = strings.ToLower(name)
		if len(o.AnsweredBy) > 0 && !slices.Contains(o.RemovedResponseHeaders, name) && !strings.HasPrefix(name, "access-control-") {
			have[name] = "(forwarded if the backend sends it)"
		}
	}
	maps.Copy(have, o.AppendedResponseHeaders)
	maps.Copy(have, o.ResponseHeaders)
	m.headers("response header ", d.ResponseHeaders, d.AbsentResponseHeaders, have)
}

// anyCredential is the expected value of a header that must be set, without putting its value into a test file.
const anyCredential = "[redacted]"

// likeURL masks an expected URL or path as the actual one is masked.
func likeURL(want *string, have string) *string {
	if want == nil {
		return nil
	}
	if credential.AreAlike(*want, have) {
		return &have
	}
	return new(credential.MaskQuery(credential.MaskLike(*want, have)))
}

func (m *mismatches) headers(label string, want map[string]string, absent []string, have map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(want)) {
		actual := have[strings.ToLower(name)]
		isExpected := want[name] == anyCredential && actual != "" || credential.AreAlike(want[name], actual)
		if !isExpected {
			equal(m, label+name, new(credential.MaskHeader(name, credential.MaskLike(want[name], actual))), actual)
		}
	}
	for _, name := range absent {
		if value, present := have[strings.ToLower(name)]; present {
			m.add(label+name, "", value)
		}
	}
}

// percentages accepts a value that rounds to the expected one, so 33 and 33.3 both match a third. Zero is exact.
func (m *mismatches) percentages(field string, want map[string]float64, have []result.Answer, from result.Caller) {
	if want == nil || m.isUnknown(field) {
		return
	}
	var wanted, actual []string
	matches, listed := true, map[int]bool{}
	for _, name := range slices.Sorted(maps.Keys(want)) {
		sum := 0.0
		for i := range have {
			if isName(name, &have[i], from) {
				sum, listed[i] = sum+100*have[i].Weight, true
			}
		}
		text := strconv.FormatFloat(want[name], 'f', -1, 64)
		_, decimals, _ := strings.Cut(text, ".")
		matches = matches && strconv.FormatFloat(sum, 'f', len(decimals), 64) == text && (sum == 0) == (want[name] == 0)
		wanted = append(wanted, name+" "+text+"%")
	}
	for i := range have {
		actual = append(actual, fmt.Sprintf("%s %.4g%%", nameOf(&have[i]), 100*have[i].Weight))
	}
	if !matches || len(listed) < len(have) {
		m.add(field, strings.Join(wanted, ", "), strings.Join(actual, ", "))
	}
}
