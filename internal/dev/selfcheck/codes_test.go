package selfcheck_test

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

//go:generate go test . -vet=off -run TestIncompleteCodes -update

var update = flag.Bool("update", false, "write the generated page instead of comparing it")

const (
	codesTable = "internal/dev/selfcheck/testdata/codes.txt"
	codesPage  = "docs/reference/incomplete.md"
)

const codesIntroduction = "# Codes of INCOMPLETE\n\n" +
	"<!-- Generated from " + codesTable + ` by "make generate". -->` + "\n\n" +
	"Each of these codes can make a result `INCOMPLETE`. To see the codes of a `diff`, add `-o json` and read `reasons[].code`. " +
	"Other commands have them in `gaps[].code`. A reason without a code states its own remedy.\n\n" +
	"If no remedy applies, review the edit and [accept it](../failed-check.md#accept-an-intended-change). " +
	"*Add* means adding manifests to the environment, or supplying them with `--on` and a cluster snapshot.\n"

// nonBlocking is the heading of the table's codes that the page omits.
const nonBlocking = "Codes that block nothing"

// TestIncompleteCodes requires a row for every code in the source, and a use for every row.
func TestIncompleteCodes(t *testing.T) {
	table, err := os.ReadFile(codesTable)
	if err != nil {
		t.Fatal(err)
	}
	unlisted := gapCodes(t)
	var page strings.Builder
	page.WriteString(codesIntroduction)
	for section := range strings.SplitSeq(strings.TrimSpace(string(table)), "\n\n") {
		lines := strings.Split(section, "\n")
		heading, rows := lines[0], slices.Sorted(slices.Values(lines[1:]))
		if heading != nonBlocking {
			fmt.Fprintf(&page, "\n## %s\n\n| Code | Meaning | Remedy |\n|---|---|---|\n", heading)
		}
		for _, row := range rows {
			code, text, _ := strings.Cut(row, " | ")
			if unlisted[code] == "" {
				t.Errorf("%s: %s is listed twice, or the source does not have it", codesTable, code)
			}
			delete(unlisted, code)
			if heading == nonBlocking {
				continue
			}
			if strings.Count(text, " | ") != 1 {
				t.Errorf("%s: %s needs a meaning and a remedy", codesTable, code)
			}
			fmt.Fprintf(&page, "| `%s` | %s |\n", code, text)
		}
	}
	for _, code := range slices.Sorted(maps.Keys(unlisted)) {
		t.Errorf("%s: add a row for %s to %s", unlisted[code], code, codesTable)
	}
	if *update {
		err = os.WriteFile(codesPage, []byte(page.String()), 0o666)
		if err != nil {
			t.Fatal(err)
		}
	}
	if have, _ := os.ReadFile(codesPage); string(have) != page.String() {
		t.Errorf("%s is not current; run make generate", codesPage)
	}
}

// gapCodes returns the position of each literal that the source uses as a result.GapCode.
// It needs no type checker, which would compile every dependency. Legacy files only read the codes of earlier releases.
func gapCodes(t *testing.T) map[string]string {
	positions := token.NewFileSet()
	var files []*ast.File
	for _, root := range []string{"audit", "internal", "plugin", "report"} {
		err := filepath.WalkDir(root, func(name string, _ fs.DirEntry, err error) error {
			isLegacy := strings.HasPrefix(filepath.ToSlash(name), "internal/decide/accept/legacy")
			if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") || isLegacy {
				return err
			}
			file, err := parser.ParseFile(positions, name, nil, parser.SkipObjectResolution)
			files = append(files, file)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	shared := map[string]int{}
	for _, file := range files {
		maps.Copy(shared, codeParameters(file, false))
	}
	codes := map[string]string{}
	for _, file := range files {
		parameters := maps.Clone(shared)
		maps.Copy(parameters, codeParameters(file, true))
		for _, scope := range codeExpressions(file, parameters) {
			ast.Inspect(scope, func(node ast.Node) bool {
				if literal, isLiteral := node.(*ast.BasicLit); isLiteral && codeLiteral.MatchString(literal.Value) {
					codes[strings.Trim(literal.Value, `"`)] = positions.Position(literal.Pos()).String()
				}
				return true
			})
		}
	}
	return codes
}

var codeLiteral = regexp.MustCompile(`^"[a-z][a-z0-9-]+"$`)

func mentionsGapCode(typ ast.Expr) bool {
	found := false
	if typ != nil {
		ast.Inspect(typ, func(node ast.Node) bool {
			name, isName := node.(*ast.Ident)
			found = found || isName && name.Name == "GapCode"
			return true
		})
	}
	return found
}

// codeParameters maps the functions of a file, or its closures, to the position of their GapCode parameter.
func codeParameters(file *ast.File, ofClosures bool) map[string]int {
	parameters := map[string]int{}
	add := func(name string, signature *ast.FuncType) {
		position := 0
		for _, field := range signature.Params.List {
			if mentionsGapCode(field.Type) {
				parameters[name] = position
			}
			position += max(len(field.Names), 1)
		}
	}
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.FuncDecl:
			if !ofClosures {
				add(node.Name.Name, node.Type)
			}
		case *ast.AssignStmt:
			if closure, isClosure := node.Rhs[0].(*ast.FuncLit); isClosure && ofClosures {
				add(types.ExprString(node.Lhs[0]), closure.Type)
			}
		}
		return true
	})
	return parameters
}

// codeExpressions returns the parts of a file whose literals are codes.
func codeExpressions(file *ast.File, parameters map[string]int) (found []ast.Node) {
	lastName := func(e ast.Expr) string {
		text := types.ExprString(e)
		return text[strings.LastIndexByte(text, '.')+1:]
	}
	isCodeField := func(field, value ast.Expr) bool {
		_, isLiteral := value.(*ast.BasicLit)
		return isLiteral && strings.EqualFold(lastName(field), "code")
	}
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.CallExpr:
			position, hasCode := parameters[lastName(node.Fun)]
			if position < len(node.Args) && (hasCode || lastName(node.Fun) == "GapCode") {
				found = append(found, node.Args[position])
			}
		case *ast.KeyValueExpr:
			if isCodeField(node.Key, node.Value) {
				found = append(found, node.Value)
			}
		case *ast.AssignStmt:
			for i, target := range node.Lhs {
				if i < len(node.Rhs) && isCodeField(target, node.Rhs[i]) {
					found = append(found, node.Rhs[i])
				}
			}
		case *ast.ValueSpec:
			if mentionsGapCode(node.Type) {
				found = append(found, node)
			}
		case *ast.CompositeLit:
			if mentionsGapCode(node.Type) {
				found = append(found, node)
			}
		case *ast.FuncDecl:
			if results := node.Type.Results; results != nil && mentionsGapCode(results.List[0].Type) {
				found = append(found, node.Body)
			}
		}
		return true
	})
	return found
}
