package helmfile

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"regexp"
	"strings"
	"text/template"

	"github.com/Masterminds/sprig/v3"
	yaml "go.yaml.in/yaml/v3"

	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

var task = sandbox.Task[request, response]{Name: "helmfile", Func: runEngine}

func init() { task.ServeIfChild() }

// request is one template with everything that it can see.
type request struct {
	Name, Text string
	Helpers    []string
	Data       string // YAML, because JSON would turn integers into floats
	Variables  map[string]string
	Files      map[string]file // by the name that the template uses
}

type file struct {
	IsFile, IsDir bool
	Text, Error   string
	Entries       []dirEntry
}

type dirEntry struct {
	Name  string
	IsDir bool
}

type response struct {
	Text, Error string
	Needs       []string // the request must be repeated with these files
	Unknowns    []Unknown
}

// engine runs in the child process.
type engine struct {
	*request
	out response
}

func runEngine(r *request) (response, error) {
	e := &engine{request: r}
	data, err := fromYAML(r.Data)
	if err == nil {
		e.out.Text, err = e.execute(r.Text, data)
	}
	if err != nil {
		e.out.Error = strings.TrimPrefix(err.Error(), "template: ")
	}
	return e.out, nil
}

// printedVariable matches a variable that is printed without a default. Such a variable is evidently set during a deployment.
var printedVariable = regexp.MustCompile(`(\{\{-?\s*)env( +"\w+"\s*(\| *s?quote\s*)?-?\}\})`)

func (e *engine) execute(text string, data any) (string, error) {
	t := template.New(e.Name).Option("missingkey=error")
	include := func(name string, data any) (string, error) {
		var out strings.Builder
		err := t.ExecuteTemplate(&out, name, data)
		return out.String(), err
	}
	standard := sprig.TxtFuncMap()
	standard["include"], standard["sprigGet"] = include, standard["get"]
	t.Funcs(standard).Funcs(sandbox.DeterministicFunctions()).Funcs(e.functions())
	for _, helper := range e.Helpers {
		if _, err := t.New("_*.tpl").Parse(helper); err != nil {
			return "", err
		}
	}
	if _, err := t.Parse(printedVariable.ReplaceAllString(text, "${1}requiredEnv$2")); err != nil {
		return "", err
	}
	return include(e.Name, data)
}

var variableReference = regexp.MustCompile(`\$\w+|\$\{\w+\}`)

// functions follows https://helmfile.readthedocs.io/en/latest/templating_funcs/. It also replaces the Sprig functions
// that would read the environment of the process or use the network.
func (e *engine) functions() template.FuncMap {
	return template.FuncMap{
		"env": func(name string) string { return e.Variables[name] }, "requiredEnv": e.requiredEnv,
		"expandenv": func(text string) string {
			return variableReference.ReplaceAllStringFunc(text, func(name string) string { return e.requiredEnv(strings.Trim(name, "${}")) })
		},
		"exec": e.exec, "envExec": func(_ any, command string, args []any, input ...string) string {
			return e.exec(command, args, input...)
		},
		"getHostByName":    func(host string) string { return e.unknown("the address of "+host, host+"-ip", host) },
		"fetchSecretValue": func(reference string) string { return reference }, // hidden together with the other references
		"expandSecretRefs": func(values any) any { return values },
		"isFile":           func(name string) bool { return e.file(name).IsFile },
		"isDir":            func(name string) bool { return e.file(name).IsDir },
		"readFile":         func(name string) (string, error) { return e.file(name).Text, e.readError(name) },
		"readDirEntries":   func(name string) ([]dirEntry, error) { return e.file(name).Entries, e.readError(name) },
		"readDir":          e.readDir,
		"getOrNil":         func(path string, from any) (any, error) { return get(path, nil, from) },

		"get": get, "tpl": e.execute, "toYaml": toYAML, "fromYaml": fromYAML, "setValueAtPath": setValueAtPath, "required": required,
	}
}

func (e *engine) unknown(description, name string, identity ...any) string {
	u := Unknown{Description: description, Name: name, Placeholder: source.Placeholder(name), Digest: source.Digest(identity...)}
	e.out.Unknowns = append(e.out.Unknowns, u)
	return u.Placeholder
}

func (e *engine) requiredEnv(name string) string {
	if value, isSet := e.Variables[name]; isSet {
		return value
	}
	placeholder := e.unknown("the environment variable "+name, name)
	e.out.Unknowns[len(e.out.Unknowns)-1].IsVariable = true
	return placeholder
}

// exec runs nothing. The unknown output depends on the command and on the files and directories that it names.
func (e *engine) exec(command string, args []any, input ...string) string {
	identity := []any{command, args, input}
	for word := range strings.FieldsSeq(command + " " + fmt.Sprintln(args...)) {
		identity = append(identity, e.file(word).Text)
		if name, _, _ := strings.Cut(word, "/*"); strings.Trim(name, "./") != "" {
			identity = append(identity, e.file(name).Entries)
		}
	}
	output := e.unknown(fmt.Sprintf("the output of exec %q", command), "exec-"+source.Digest(command, args)[:6], identity...)
	e.out.Unknowns[len(e.out.Unknowns)-1].IsOutput = true
	return output
}

func (e *engine) file(name string) file {
	f, known := e.Files[name]
	if !known {
		e.out.Needs = append(e.out.Needs, name)
	}
	return f
}

func (e *engine) readError(name string) error {
	if text := e.Files[name].Error; text != "" {
		return errors.New(text)
	}
	return nil
}

func (e *engine) readDir(name string) (files []string, err error) {
	for _, entry := range e.file(name).Entries {
		if !entry.IsDir {
			files = append(files, path.Join(name, entry.Name))
		}
	}
	return files, e.readError(name)
}

// get looks up a dotted path in its last argument. An argument before that is the default.
func get(path string, args ...any) (any, error) {
	if len(args) != 1 && len(args) != 2 {
		return nil, errors.New("expected a path, an optional default and a value")
	}
	value := args[len(args)-1]
	for key := range strings.FieldsFuncSeq(path, func(c rune) bool { return c == '.' }) {
		fields, _ := value.(tree)
		var found bool
		if value, found = fields[key]; !found && len(args) == 2 {
			return args[0], nil
		} else if !found {
			return nil, fmt.Errorf("the value %s is not set", path)
		}
	}
	return value, nil
}

func setValueAtPath(path string, value any, values tree) (tree, error) {
	last := strings.LastIndexByte(path, '.') + 1
	parent, err := get(path[:last], values)
	fields, isMap := parent.(tree)
	if !isMap {
		return nil, cmp.Or(err, fmt.Errorf("the parent of %s is not a map", path))
	}
	fields[path[last:]] = value
	return values, nil
}

func required(message string, value any) (any, error) {
	if value == nil || value == "" {
		return nil, errors.New(message)
	}
	return value, nil
}

func toYAML(value any) (string, error) {
	var out strings.Builder
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	err := errors.Join(encoder.Encode(value), encoder.Close())
	return out.String(), err
}

func fromYAML(text string) (value any, err error) {
	err = yaml.Unmarshal([]byte(text), &value)
	return mapLeaves("", value, func(_ string, leaf any) any { return leaf }), err
}
