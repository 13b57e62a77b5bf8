// Package expect reads test files and compares their expectations with traced requests.
package expect

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
	"google.golang.org/genproto/googleapis/rpc/code"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
)

// Call is one call with what has to become of it.
type Call struct {
	// From is the caller as explain takes it: a pod, TYPE/NAME or NAMESPACE/NAME. It can also be
	// a pattern; see IsPattern.
	From string `yaml:"from"`
	// Except are the callers, named like From, that the expectation does not apply to.
	Except Names `yaml:"except,omitempty,flow"`
	// Call is what is called, as explain takes it: a URL, HOST or HOST:PORT.
	Call       string            `yaml:"call"`
	Name       string            `yaml:"name,omitempty"` // for reports; empty: From and Call
	Method     string            `yaml:"method,omitempty"`
	Headers    map[string]string `yaml:"headers,omitempty"`
	SNI        string            `yaml:"sni,omitempty"`
	Client     string            `yaml:"client,omitempty"`     // address of who calls a gateway; empty: any
	ClientCert bool              `yaml:"clientCert,omitempty"` // present a certificate that the server trusts
	Expect     Ending            `yaml:"expect"`

	Source result.Source `yaml:"-"`
}

// Ending is the expected result of a request: exactly one outcome, and optional details.
type Ending struct {
	// AnsweredBy are the services that share the answers, each as HOST or HOST/SUBSET;
	// "any": whoever answers. All of them have to.
	AnsweredBy Names `yaml:"answeredBy,omitempty,flow"`
	// Status is what the caller gets instead of a service's answer: "403", "503 NC"; with
	// gRPC the name of its status: "PERMISSION_DENIED".
	Status string `yaml:"status,omitempty"`
	// PassedOn: the call leaves the mesh to the address that was called.
	PassedOn bool `yaml:"passedOn,omitempty"`
	// Refused: the configuration denies the request; see isDenial.
	Refused bool `yaml:"refused,omitempty"`
	// Unreached: nothing takes the connection.
	Unreached bool `yaml:"unreached,omitempty"`

	Details `yaml:",inline"`
}

// Names are one name or a list of them.
type Names []string

// UnmarshalYAML reads a name or a list.
func (n *Names) UnmarshalYAML(node *yaml.Node) error {
	if node.Kind == yaml.ScalarNode {
		*n = Names{node.Value}
		return nil
	}
	var list []string
	err := node.Decode(&list)
	*n = list
	return err
}

// String is the ending in words.
func (e *Ending) String() string {
	switch {
	case slices.Equal(e.AnsweredBy, Names{"any"}):
		return "routed to any service"
	case len(e.AnsweredBy) > 0:
		return "routed to " + strings.Join(e.AnsweredBy, " and ")
	case strings.HasPrefix(e.Status, "2"):
		return e.Status + " directly from a proxy"
	case e.Status != "":
		return e.Status
	case e.PassedOn:
		return "passthrough"
	case e.Refused:
		return "refused"
	}
	return "unreachable"
}

// Fails tells whether the caller gets no answer.
func (e *Ending) Fails() bool {
	return e.Refused || e.Unreached || e.Status >= "4"
}

// byProxy tells whether a proxy has to answer the call itself, or to close the connection.
func (e *Ending) byProxy() bool { return e.Refused || e.Status != "" }

// byPolicy tells whether that is what policies do.
func (e *Ending) byPolicy() bool {
	status, _, _ := strings.Cut(e.Status, " ")
	return e.Refused || slices.Contains([]string{"401", "403", "UNAUTHENTICATED", "PERMISSION_DENIED"}, status)
}

func (e *Ending) set() (n int) {
	for _, is := range []bool{len(e.AnsweredBy) > 0, e.Status != "", e.PassedOn, e.Refused, e.Unreached} {
		if is {
			n++
		}
	}
	return n
}

// Fault is what is wrong with a file of calls, and where.
type Fault struct {
	result.Source
	Text string
}

func (f *Fault) Error() string { return f.String() + ": " + f.Text }

func faultf(line int, format string, args ...any) *Fault {
	return &Fault{result.Source{Line: line}, fmt.Sprintf(format, args...)}
}

// Read reads the calls of a file. An error is a Fault, or joins several.
func Read(file string, text io.Reader) ([]Call, error) {
	var out []Call
	var problems []error
	in := yaml.NewDecoder(text)
	for {
		var d yaml.Node
		err := in.Decode(&d)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			line, text := load.SyntaxError(err)
			return nil, errors.Join(append(problems, &Fault{result.Source{File: file, Line: line}, "not valid YAML: " + text})...)
		}
		list, fault := callsOf(&d)
		if fault != nil {
			fault.File = file
			problems = append(problems, fault)
			continue
		}
		for _, node := range list {
			c, err := readCall(node)
			c.Source = result.Source{File: file, Line: node.Line}
			if err != nil {
				problems = append(problems, &Fault{c.Source, err.Error()})
				continue
			}
			out = append(out, c)
		}
	}
	if len(out)+len(problems) == 0 {
		problems = append(problems, &Fault{result.Source{File: file}, "no tests found; list them under the top-level \"calls\" key"})
	}
	return out, errors.Join(problems...)
}

// callsOf is the list of a document; an empty one has none.
func callsOf(document *yaml.Node) ([]*yaml.Node, *Fault) {
	if len(document.Content) == 0 || document.Content[0].Tag == "!!null" {
		return nil, nil
	}
	top := document.Content[0]
	if top.Kind != yaml.MappingNode {
		return nil, faultf(top.Line, "a test file must be a mapping with a list under the top-level \"calls\" key")
	}
	if err := known(top, "calls"); err != nil {
		return nil, faultf(top.Line, "%s", err)
	}
	if len(top.Content) == 0 || top.Content[1].Tag == "!!null" {
		return nil, nil
	}
	if list := top.Content[1]; list.Kind != yaml.SequenceNode {
		return nil, faultf(list.Line, "the top-level \"calls\" key must contain a list of tests")
	}
	return top.Content[1].Content, nil
}

// known refuses keys that an object does not have, or has twice.
func known(node *yaml.Node, fields ...string) error {
	seen := map[string]bool{}
	for i := 0; i+1 < len(node.Content); i += 2 {
		key := node.Content[i].Value
		switch {
		case !slices.Contains(fields, key):
			return fmt.Errorf("unknown field %s; valid fields are %s", strconv.Quote(key), strings.Join(fields, ", "))
		case seen[key]:
			return fmt.Errorf("duplicate field %s", key)
		}
		seen[key] = true
	}
	return nil
}

// isStatus tells whether an Ending may have a status: of HTTP or gRPC, and a response flag.
func isStatus(text string) bool {
	status, flag, _ := strings.Cut(text, " ")
	_, ofGRPC := code.Code_value[status]
	return (ofGRPC || httpStatus.MatchString(status)) && responseFlag.MatchString(flag)
}

var (
	httpStatus   = regexp.MustCompile(`^[1-5][0-9]{2}$`)
	responseFlag = regexp.MustCompile(`^([A-Z]+(,[A-Z]+)*)?$`)
)

func readCall(node *yaml.Node) (c Call, err error) {
	if node.Kind != yaml.MappingNode {
		return c, errors.New("each test must be a mapping with the fields \"from\", \"call\" and \"expect\"")
	}
	if err := known(node, "from", "except", "call", "name", "method", "headers", "sni", "client", "clientCert", "expect"); err != nil {
		return c, err
	}
	for i := 0; i+1 < len(node.Content); i += 2 {
		if expect := node.Content[i+1]; node.Content[i].Value == "expect" && expect.Kind == yaml.MappingNode {
			if err := checkFields(expect, reflect.TypeFor[Ending]()); err != nil {
				return c, fmt.Errorf("expect: %w", err)
			}
		}
	}
	if err := node.Decode(&c); err != nil {
		return c, errors.New("a test field has the wrong type: headers and expect must be mappings, clientCert must be a boolean, " +
			"except must be a list of names, and the other fields must be strings")
	}
	switch {
	case c.From == "":
		return c, errors.New("the test has no \"from\" field: specify the client workload")
	case slices.ContainsFunc(append(Names{c.From}, c.Except...), isInvalidPattern):
		return c, errors.New("a client pattern must be \"*\" or NAMESPACE/*")
	case c.Call == "":
		return c, errors.New("the test has no \"call\" field: specify the URL or host to request")
	case c.Expect.set() != 1:
		return c, errors.New("the test's \"expect\" field needs exactly one of these keys: " +
			"answeredBy, status, passedOn, refused, unreached")
	case c.Expect.Status != "" && !isStatus(c.Expect.Status):
		return c, fmt.Errorf("expect: invalid status %q; valid examples are 403, 503 NC and PERMISSION_DENIED", c.Expect.Status)
	}
	if c.Name == "" {
		c.Name = c.asked()
	}
	return c, nil
}

// HasMask reports whether the request has a mask instead of a value.
func (c Call) HasMask() bool { return credential.HasMask(fmt.Sprint(c.Call, c.Headers)) }

// asked is the call in one line.
func (c *Call) asked() string {
	words := []string{c.From, c.Method, credential.MaskQuery(c.Call)}
	if len(c.Except) > 0 {
		words[0] += " except " + strings.Join(c.Except, ", ")
	}
	for _, name := range slices.Sorted(maps.Keys(c.Headers)) {
		words = append(words, name+": "+credential.MaskHeader(name, c.Headers[name]))
	}
	if c.SNI != "" {
		words = append(words, "sni "+c.SNI)
	}
	if c.ClientCert {
		words = append(words, "with a client certificate")
	}
	if c.Client != "" {
		words = append(words, "client "+c.Client)
	}
	return strings.Join(slices.DeleteFunc(words, func(w string) bool { return w == "" }), " ")
}
