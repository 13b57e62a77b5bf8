package effect

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Wording is an argument of a Message that does not identify the gap, such as advice or a line number.
type Wording string

// Message describes a gap. Acceptance files depend on the arguments of its parts and on their order,
// except for arguments of type Wording. The formats can change freely.
type Message struct {
	result.GapMessage
	facts []string
}

// Problem starts a message with the clause that a headline states. Capitalize its first word only if that is a name.
func Problem(format string, args ...any) Message {
	m := Message{}.withFacts(args)
	m.Problem = fmt.Sprintf(format, args...)
	return m
}

// Explain adds complete sentences that describe the cause or the consequence of the problem.
func (m Message) Explain(format string, args ...any) Message {
	m.Explanation = fmt.Sprintf(format, args...)
	return m.withFacts(args)
}

// Next adds the instruction that a report prints after "Next:". Without one, the report has a default for the kind of gap.
func (m Message) Next(format string, args ...any) Message {
	m.NextStep = fmt.Sprintf(format, args...)
	return m.withFacts(args)
}

func (m Message) withFacts(args []any) Message {
	m.facts = slices.Clip(m.facts) // several messages can start from the same one
	for _, arg := range args {
		if _, isWording := arg.(Wording); !isWording {
			m.facts = append(m.facts, fmt.Sprint(arg))
		}
	}
	return m
}

// String joins the parts.
func (m Message) String() string {
	text := m.Problem
	for _, part := range []string{m.Explanation, m.NextStep} {
		if text != "" && part != "" {
			text = strings.TrimSuffix(text, ".") + ". "
		}
		text += part
	}
	return text
}

// Edit applies a function to each part.
func (m Message) Edit(edit func(string) string) Message {
	m.Problem = edit(m.Problem)
	m.Explanation = edit(m.Explanation)
	m.NextStep = edit(m.NextStep)
	return m
}

// Describe returns a gap with this message. The gap's facts do not change.
func (m Message) Describe(gap result.Gap) result.Gap {
	gap.Text = m.String()
	gap.Message = m.GapMessage
	return gap
}

// Warning returns a warning with this message.
func (m Message) Warning(source result.Source) result.Warning {
	return result.Warning{Source: source, Text: m.String(), Message: m.GapMessage}
}

// MessageOf returns the parts of a gap's text. If the gap has none, as in a stored file, the whole text is the problem.
func MessageOf(gap result.Gap) Message {
	if gap.Message == (result.GapMessage{}) {
		gap.Message.Problem = gap.Text
	}
	return Message{GapMessage: gap.Message}
}

// EditGap applies a function to the text of a gap, and to each of its parts.
func EditGap(gap *result.Gap, edit func(string) string) {
	gap.Text = edit(gap.Text)
	gap.Message = Message{GapMessage: gap.Message}.Edit(edit).GapMessage
}
