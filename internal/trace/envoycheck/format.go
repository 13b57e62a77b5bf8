package envoycheck

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/types/known/structpb"
)

var formatCommand = regexp.MustCompile(`%%|%([A-Z][A-Z0-9_]*)(\(.*?\))?(:[0-9]+)?%`)

// HeaderValue returns a problem if a header value is not a valid format string.
// The text omits the value, which may be a credential.
func HeaderValue(value string) *Problem { return checkFormat("a header value", value) }

// LogFormat returns the first problem in the text or the JSON fields of an access log format.
func LogFormat(text string, fields *structpb.Struct) *Problem {
	problem := checkFormat("a log format", strings.TrimSuffix(text, "\n")) // istiod appends the newline
	for _, name := range slices.Sorted(maps.Keys(fields.GetFields())) {
		value := fields.GetFields()[name]
		problem = worse(problem, LogFormat(value.GetStringValue(), value.GetStructValue()))
	}
	return problem
}

// checkFormat follows Envoy's substitution_formatter.cc.
func checkFormat(subject, value string) *Problem {
	if !strings.Contains(value, "%") {
		return nil
	}
	if strings.Contains(formatCommand.ReplaceAllString(value, ""), "%") {
		return &Problem{Value: value, Text: subject + ` contains a "%" that is not escaped as "%%"`}
	}
	var worst *Problem
	for _, match := range formatCommand.FindAllStringSubmatch(value, -1) {
		if match[1] == "" {
			continue
		}
		if text, acceptedFrom := checkOperator(match[1], strings.Trim(match[2], "()")); text != "" {
			worst = worse(worst, &Problem{Text: subject + " contains " + match[0] + ", which " + text, Value: value, AcceptedFrom: acceptedFrom})
		}
	}
	return worst
}
