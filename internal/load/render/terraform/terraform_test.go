package terraform

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

const module = `resource "helm_release" "web" {
  name      = local.name
  namespace = kubernetes_namespace.shop.metadata[0].name
  chart     = "${path.module}/chart"
  values    = [file("prod.yaml"), yamlencode({ port = 80 }), templatefile("./t", { a = var.team, b = module.c.id })]
  set       = [{ name = "hosts", value = ["a", "b"] }, { name = "role", value = aws_iam_role.a.arn }]
}
resource "helm_release" "partial" { values = [templatefile("a", {})] }
resource "helm_release" "off" { count = 0 }
resource "kubernetes_namespace" "shop" {
  metadata { name = var.team }
}
variable "team" { default = "other" }
locals { name = "${var.team}-web" }
`

func TestEvaluate(t *testing.T) {
	got, err := evaluate(map[string]string{"main.tf": module, "terraform.tfvars": `team = "shop"`, FilePrefix + "t": "${a}: ${b}"})
	want := Release{
		File: "main.tf", Line: 1, Name: "shop-web", Namespace: "shop", Chart: "./chart",
		Values: []string{FilePrefix + "prod.yaml", `{"port":80}`, "shop: var-b"}, Set: []helm.Parameter{{Name: "hosts", Value: "{a,b}"}},
	}
	if len(got) != 2 || !reflect.DeepEqual(got[0], want) || !got[1].IsPartial {
		t.Errorf("got %+v, %v", got, err)
	}
}

func FuzzEvaluate(f *testing.F) {
	f.Add(module)
	f.Fuzz(func(t *testing.T, text string) {
		if got, _ := evaluate(map[string]string{"main.tf": text}); len(got) > strings.Count(text, "resource") {
			t.Errorf("too many releases: %+v", got)
		}
	})
}

func TestVariableFilePrecedence(t *testing.T) {
	got, err := evaluate(map[string]string{"main.tf": module, "terraform.tfvars": `team = "shop"`, "a.auto.tfvars": `team = "auto"`})
	if err != nil || got[0].Namespace != "auto" {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestNestingLimit(t *testing.T) {
	_, err := evaluate(map[string]string{"main.tf": module + "a = " + strings.Repeat("[", 5000) + strings.Repeat("]", 5000)})
	if !errors.Is(err, source.ErrTooDeep) {
		t.Errorf("got %v", err)
	}
}

func TestFindDependencies(t *testing.T) {
	found, err := findDependencies(map[string]string{
		"app/main.tf":           `resource "helm_release" "a" { values = [yamlencode({ route = { host = var.site.host } })] }`,
		"root/main.tf":          "module \"a\" {\nsource = \"../app\"\nsite = local.site\n}",
		"root/locals.tf":        `locals { site = { host = "www.${var.domain}", size = var.size, loop = local.site } }`,
		"root/env/prod.tfvars":  "domain = \"prod.test\"\nsize = 3",
		"live/terragrunt.hcl":   `inputs = { domain = "live.test" }`,
		"other/main.tf":         "",
		"other/separate.tfvars": `domain = "other.test"`,
	})
	if err != nil || len(found.Resources) != 1 {
		t.Fatalf("got %+v, %v", found, err)
	}
	var got []string
	for _, in := range found.Resources[0].Inputs {
		got = append(got, fmt.Sprint(in.Source.File, in.Path, in.Text))
	}
	want := []string{
		`root/locals.tf[route host]"www.${var.domain}"`, "live/terragrunt.hcl[route host]live.test", "root/env/prod.tfvars[route host]prod.test",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzFindDependencies(f *testing.F) {
	f.Add(module, `team = var.team`)
	f.Fuzz(func(t *testing.T, text, variables string) {
		files := map[string]string{"main.tf": text, "a.tfvars": variables}
		first, _ := findDependencies(files)
		if again, _ := findDependencies(files); !reflect.DeepEqual(first.Resources, again.Resources) {
			t.Errorf("got %+v, and then %+v", first, again)
		}
	})
}
