package plugin

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/expect"
	"github.com/mesh-audit/mesh-audit/internal/analyze/explain"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/model/injector"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/report"
)

const testLong = `Check that requests have the outcomes you expect. These are unit tests for mesh configuration.

FILE is a YAML file, or a directory of YAML files, in this format:

  calls:
  - from: shop/checkout
    call: http://cart:8080/items
    expect: {answeredBy: cart}
  - from: edge/ingress
    call: https://shop.example.com/admin
    expect: {status: 403}

"from" and "call" accept the same values as FROM and TARGET in the explain command. A test can also
set method, headers, sni, client and clientCert. "from" can also be "*" or NAMESPACE/*, and "except"
lists the clients to skip. If such a test expects a denial, no gateway may expose the service either.

"expect" has exactly one of these keys:
  answeredBy: cart  The request reaches this HOST, HOST:PORT or HOST/SUBSET. Use a list for a traffic
                    split, or "any". Short names are resolved in the namespace of the "from" pod.
  status: 404 NR    A proxy returns this status. The response flag is optional. For gRPC, use the
                    status name, such as PERMISSION_DENIED.
  refused: true     The request is denied, as by a policy or mutual TLS, or has no route. A broken
                    route, such as 503 NC, does not count.
  unreached: true   Nothing accepts the connection.
  passedOn: true    The request leaves the mesh as passthrough traffic.

"expect" can also check location, request, tls, weights, mirrors, responseHeaders, absentResponseHeaders,
cors, timeout, retries and delay.

The expectation must be true for every workload that "from" matches, and for every branch of a
weighted route or fault injection. Use explain to investigate a failure.

Exit codes:
  0  All tests pass.
  1  At least one test fails.
  2  The command line or settings are invalid, or the input contains several environments.
  3  An input could not be read, or a test depends on a feature that is not modeled.`

const testExample = `  # Run the tests in a directory against your manifests
  kubectl mesh-audit test tests/ -f manifests/ -R

  # Test your branch, including its deletions, on top of a snapshot of the mesh
  kubectl mesh-audit test tests/ -f manifests/ -R --on mesh.snap --base origin/main...HEAD

  # Test the current cluster and write a JUnit report
  kubectl mesh-audit test tests/ -o junit > calls.xml

  # Generate tests from the current behavior of two hosts
  kubectl mesh-audit test --write cart.shop,payment.billing --demo > calls.yaml`

// testFlags are what was typed.
type testFlags struct {
	input  inputFlags
	output string
	all    bool
	write  []string
	refuse bool // write calls that fail, too
}

func newTestCommand(g *global) *cobra.Command {
	f := &testFlags{}
	cmd := &cobra.Command{
		Use:        "test (FILE... | --write HOST,...)",
		SuggestFor: []string{"assert", "expect", "check-calls"},
		Short:      "Check that requests have the outcomes you expect",
		Long:       testLong,
		Example:    testExample,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.validate(args); err != nil {
				return err
			}
			return f.run(cmd.Context(), g, args)
		},
	}
	f.input.add(g, cmd, true)
	f.input.addOn(cmd)
	flags := cmd.Flags()
	addOutputFlag(cmd, &f.output, "json", "yaml", "junit", "github")
	flags.BoolVar(&f.all, "all", false, "Also list the tests that pass, and every cause of a failure")
	flags.StringSliceVar(&f.write, "write", nil, "Generate tests for the requests that currently reach these targets (HOST, HOST:PORT or URL)")
	flags.BoolVar(&f.refuse, "write-failing", false, "With --write, also generate tests for requests that currently fail")
	return cmd
}

func (f *testFlags) validate(args []string) error {
	switch {
	case len(args) == 0 && len(f.write) == 0:
		return usageError("specify a test file or directory, or generate tests with --write HOST")
	case len(args) > 0 && len(f.write) > 0 || len(f.write) > 0 && f.output != "":
		return usageError("--write prints a test file and cannot be combined with file arguments or -o")
	}
	return f.input.validate()
}

func (f *testFlags) run(ctx context.Context, g *global, files []string) error {
	list, err := readCalls(files)
	if err != nil {
		return f.misread(ctx, g, err)
	}
	f.input.Idle = input.IdleWithTemplate
	in, err := f.input.mesh(ctx, g)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(list, expect.Call.HasMask) { // an earlier release masked values that are now readable
		_, earlier := in.Snapshot.MaskedAs(snapshot.MaskedFormat)
		in.Snapshot.Credentials = in.Snapshot.Credentials.With(earlier)
	}
	m := audit.Open(in.Snapshot)
	followed := explain.NewCalls(m)
	gaps := gate.Limits(nil, in.Templates, in.Snapshot.AllGaps(), injector.ResolveGaps(m.Gaps, m))
	if len(f.write) > 0 {
		if err := f.record(g, m, followed); err != nil {
			return err
		}
		for _, gap := range gaps {
			sayGap(g, gap)
		}
		return exitFor(gate.Mesh(false, in.Diagnostics, gaps))
	}
	out := &result.TestReport{APIVersion: result.APIVersion, Kind: result.KindTestReport, Tests: []result.CallTest{}, Diagnostics: in.Diagnostics}
	out.Gaps = gaps
	bar := g.newProgress()
	for i := range list {
		bar.printf("running tests: %d of %d", i, len(list))
		test, err := f.followTest(ctx, g, m, followed, &list[i])
		if err != nil {
			bar.done()
			return err
		}
		out.Tests = append(out.Tests, test)
		if !test.Judged {
			out.NotJudged++
		} else if !test.Passed {
			out.Failed++
		}
	}
	bar.done()
	result.RenameCluster("", m.LocalName(), out)
	if err := f.print(ctx, g, out); err != nil {
		return unreadError(fmt.Errorf("cannot write the report: %w", err))
	}
	if f.output == "junit" || f.output == "github" { // they go elsewhere, or have ten annotations at the most
		if err := report.TestText(g.streams.ErrOut, out, report.ScopeOptions{Width: g.width()}); err != nil {
			return unreadError(err)
		}
	}
	return exitFor(gate.Test(out))
}

// misread tells what is wrong with the files, to machines, too.
func (f *testFlags) misread(ctx context.Context, g *global, err error) error {
	out := &result.TestReport{APIVersion: result.APIVersion, Kind: result.KindTestReport, Tests: []result.CallTest{}}
	faults := []error{err}
	for i := 0; i < len(faults); i++ {
		if joined, is := faults[i].(interface{ Unwrap() []error }); is {
			faults = append(faults, joined.Unwrap()...)
		} else if fault := (&expect.Fault{}); errors.As(faults[i], &fault) {
			out.Diagnostics = append(out.Diagnostics, result.Diagnostic{Source: fault.Source, Text: fault.Text})
		}
	}
	if f.output != "" && len(out.Diagnostics) > 0 {
		if err := f.print(ctx, g, out); err != nil {
			return unreadError(fmt.Errorf("cannot write the report: %w", err))
		}
	}
	return usageError("%w", err)
}

// readCalls reads files, and the YAML files of directories and what is below them.
func readCalls(paths []string) (out []expect.Call, err error) {
	var problems []error
	for _, path := range paths {
		err := filepath.WalkDir(path, func(file string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() || file != path && !slices.Contains([]string{".yaml", ".yml"}, filepath.Ext(file)) {
				return err
			}
			file = slashpath.From(file)
			text, err := userfile.Read(file, userfile.Config)
			if err != nil {
				return err
			}
			list, err := expect.Read(file, bytes.NewReader(text))
			out, problems = append(out, list...), append(problems, err)
			return nil
		})
		problems = append(problems, err)
	}
	if err := errors.Join(problems...); err != nil {
		return nil, err
	}
	if len(paths) > 0 && len(out) == 0 {
		return nil, fmt.Errorf("no tests found in %s", strings.Join(paths, ", "))
	}
	return out, nil
}

// followTest follows one call. An error is one of its file, or of the model.
func (f *testFlags) followTest(ctx context.Context, g *global, m *audit.Mesh, followed *explain.Calls,
	c *expect.Call,
) (test result.CallTest, err error) {
	callers, err := testClients(g, m, c)
	if _, invalid := errors.AsType[invalidNameError](err); invalid {
		return test, usageError("%s: from: %w", c.Source.String(), err)
	}
	if err != nil { // the change that is tested may have done it
		return expect.NoCaller(c, strings.Join(strings.Fields(err.Error()), " ")), nil
	}
	asked := explainOptions{method: c.Method, sni: c.SNI, client: c.Client, clientCert: c.ClientCert}
	for name, value := range c.Headers {
		asked.headers = append(asked.headers, name+": "+value)
	}
	if err := asked.ask(c.Call); err != nil {
		return test, usageError("%s: call: %w", c.Source.String(), err)
	}
	if asked.resource != "" {
		return test, usageError("%s: the test's \"call\" value %q is not a URL, HOST or HOST:PORT", c.Source.String(), c.Call)
	}
	asked.question.NoFix = true
	var worst *testResult
	for _, p := range callers {
		results, err := resultsFrom(ctx, followed, c, &p, asked.question)
		if err != nil {
			return test, unreadError(err)
		}
		for _, one := range results {
			if worst != nil && !one.WorseThan(&worst.CallTest) {
				continue
			}
			worst = &one
			if len(callers) > 1 && !one.Passed {
				worst.Have += ", from " + workloadOf(&p)
			}
		}
	}
	if worst == nil {
		return expect.NoCaller(c, "only gateways match "+c.From+", and none of them routes this request"), nil
	}
	printsCauses := !worst.Passed || f.output == "json" || f.output == "yaml"
	if printsCauses {
		answer, err := worst.answer.WithCauses()
		if err != nil {
			return test, unreadError(err)
		}
		worst.Because = expect.Judge(c, answer.Explanation).Because
	}
	return worst.CallTest, nil
}

// testResult is the verdict for one request. Its causes can be missing, because they need a prediction for each client.
type testResult struct {
	result.CallTest
	answer *explain.Answer
}

// checkAnswer compares an answer from Calls.Outcome with the expectation of a test.
func checkAnswer(c *expect.Call, answer *explain.Answer) (one testResult, err error) {
	if expect.NeedsCauses(c, answer.Explanation) {
		answer, err = answer.WithCauses()
		if err != nil {
			return one, err
		}
	}
	return testResult{expect.Judge(c, answer.Explanation), answer}, nil
}

// resultsFrom checks a test for one client. It returns nothing for a gateway that does not lead to the tested service.
func resultsFrom(ctx context.Context, followed *explain.Calls, c *expect.Call, p *result.Proxy, q explain.Question) ([]testResult, error) {
	answer, err := followed.Outcome(p.Namespace, p.QualifiedName(), q)
	if err != nil {
		return nil, err
	}
	var results []testResult
	if expect.Applies(c, answer.Explanation) {
		one, err := checkAnswer(c, answer)
		if err != nil {
			return nil, err
		}
		results = append(results, one)
	}
	if !c.ChecksExposure(p) {
		return results, nil
	}
	// A test with exceptions is about who gets through. One without can be about a request that lacks credentials.
	exposed, err := followed.ViaGateway(ctx, p.Namespace, p.QualifiedName(), q, len(c.Except) > 0)
	if err != nil {
		return nil, err
	}
	for _, public := range exposed {
		one, err := checkAnswer(c, public)
		if err != nil {
			return nil, err
		}
		url := explain.Target{Scheme: public.Call.Protocol, Host: public.Call.Host, Port: public.Call.Port, Path: public.Call.Path}
		one.Have += ", for " + url.String()
		results = append(results, one)
	}
	return results, nil
}

// firstOfEach keeps one replica of each workload: it stands for all.
func firstOfEach(list []result.Proxy) (out []result.Proxy) {
	seen := map[string]bool{}
	for _, p := range list {
		if name := workloadOf(&p); !seen[name] {
			seen[name] = true
			out = append(out, p)
		}
	}
	return out
}

// workloadOf is a proxy's workload as a test has it, or else its pod.
func workloadOf(p *result.Proxy) string {
	if _, name, ok := strings.Cut(p.Workload, "/"); ok {
		return p.Namespace + "/" + result.InCluster(name, p.Cluster)
	}
	return p.Namespace + "/" + p.QualifiedName()
}

func (f *testFlags) print(ctx context.Context, g *global, t *result.TestReport) error {
	t.Context = g.context
	t.Simulated = g.header.Simulated()
	out := g.streams.Out
	switch f.output {
	case "json":
		return report.DocumentJSON(out, t)
	case "yaml":
		return report.DocumentYAML(out, t)
	case "junit":
		return report.TestJUnit(out, t)
	case "github":
		root := input.NewPlaces(ctx)
		return report.TestGitHub(out, t, func(s result.Source, _ bool) result.Source { return root.At(s) })
	}
	return report.TestText(out, t, g.textOptions(f.all))
}
