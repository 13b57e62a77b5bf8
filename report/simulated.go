package report

import (
	"strings"

	"github.com/jstemmer/go-junit-report/v2/junit"
	"github.com/owenrumney/go-sarif/v3/pkg/report/v210/sarif"
)

func simulatedText(flags []string) string { return "Simulated: " + Clean(strings.Join(flags, " ")) }

// simulatedParagraph names the simulated settings in Markdown. It is empty if there are none.
func simulatedParagraph(flags []string) string {
	if len(flags) == 0 {
		return ""
	}
	return "**Simulated:** " + code(strings.Join(flags, " ")) + "\n\n"
}

// noteSimulated names the simulated settings in a SARIF log, if there are any.
func noteSimulated(invocation *sarif.Invocation, flags []string) {
	if len(flags) == 0 {
		return
	}
	message := sarif.NewTextMessage(simulatedText(flags))
	invocation.AddToolExecutionNotification(sarif.NewNotification().WithLevel("note").WithMessage(message))
}

// newSuite returns a JUnit suite that has any simulated settings as a property.
func newSuite(name string, simulated []string) junit.Testsuite {
	suite := junit.Testsuite{Name: name, Time: "0"}
	if len(simulated) > 0 {
		suite.AddProperty("simulated", Clean(strings.Join(simulated, " ")))
	}
	return suite
}
