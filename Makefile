# make help lists the targets.
GO      ?= go
BIN     := bin/kubectl-mesh_audit
TOOL    := $(GO) tool -modfile=tools/go.mod
# The slowest packages start first, so that the others use the CPU time that their sequential tests leave idle.
PKGS    := ./plugin ./internal/dev/groundtruth ./...

# Every target uses the same settings, so that nothing is compiled twice. Only the race detector needs cgo.
# Omitting debug information makes compiling and linking faster. internal/dev/dist passes the same flags.
CGO_ENABLED := 0
GOFLAGS     += -trimpath -gcflags=all=-dwarf=false
export CGO_ENABLED GOFLAGS

.DEFAULT_GOAL := help
.PHONY: compat lint-modules fuzz bench dist dist-check e2e e2e-build e2e-dist e2e-krew vuln help build demo test race lint vet tidy generate check-generate check conformance conformance-build conformance-full conformance-record pushes-record clean

##@ Everyday

help: ## List the targets
	@awk -F':.*## ' '/^##@ / { printf "%s%s:\n", n++ ? "\n" : "", substr($$0, 5) } \
	  /^[a-z0-9-]+:.*## / { printf "  %-19s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

# The jobs that init writes pin this commit.
COMMIT = $(shell test -e .git && git rev-parse -q --verify HEAD)

# The GitHub repository that generated jobs, manifests and images refer to.
ORIGIN      = $(shell test -e .git && git config remote.origin.url | sed -nE 's,(\.git)?/?$$,,; s,^(.*[@/])?github\.com[:/],,p')
REPOSITORY ?= $(or $(GITHUB_REPOSITORY),$(ORIGIN),mesh-audit/mesh-audit)
MODULE     := github.com/mesh-audit/mesh-audit

# Collecting garbage only at the memory limit saves about a tenth of the compiler's CPU time.
build: ## Build the plugin to bin/
	GOGC=off GOMEMLIMIT=1500MiB $(GO) build -ldflags '-s -w -X $(MODULE)/plugin/internal/setup.buildCommit=$(COMMIT) -X $(MODULE)/internal/lib/project.Repository=$(REPOSITORY)' \
	  -o $(BIN) ./cmd/kubectl-mesh_audit

demo: build ## Run the plugin on the built-in demo mesh
	$(BIN) scope --demo

# make lint vets what is tested here. Collecting garbage less often saves CPU time, and the soft limit bounds the memory that this takes.
TEST := GOGC=1600 GOMEMLIMIT=1500MiB $(GO) test -vet=off -timeout 60m

.PHONY: test-quick
test-quick: ## Run the command scripts, and compare predictions with istiod's recorded output
	$(TEST) -run '^Test(Scripts|Oracle.*|Regressions)$$' ./plugin

test: ## Run all tests (MESH_AUDIT_TEST_THOROUGH=1 runs more random cases, as .ci/run --long does)
	$(TEST) $(PKGS)

# Stricter linters apply only to code written since this commit.
RELEASE := 029c756d
STRICT  := lll,exhaustive,nilerr
# To avoid compiling golangci-lint, set LINTER to an installed binary.
LINTER  ?= $$($(TOOL) -n golangci-lint)
# The linter's cache stores absolute paths, so checkouts that share one report each other's files.
export GOLANGCI_LINT_CACHE ?= $(CURDIR)/bin/.lint-cache

lint: ## Lint the main module
	$(LINTER) run
	$(LINTER) run --enable-only $(STRICT) --new-from-rev $(RELEASE)

generate: ## Regenerate the generated documents
	$(GO) generate ./...

check: tidy lint check-generate test test-shortcuts compat race ## Run the checks that need only Go

clean:
	rm -rf bin dist conformance/bin e2e/bin

##@ More checks

COVER_DIR  := $(CURDIR)/bin/cover
COVER_PKGS ?= $(shell $(GO) list ./... | grep -Ev '/internal/dev/' | paste -sd, -)

# The scripts' workers exit after the test binary would have written a profile, so all processes write to one directory instead.
.PHONY: cover
cover: ## Print each package's statement coverage by all tests, including the scripts (writes bin/cover.out)
	rm -rf '$(COVER_DIR)' && mkdir -p '$(COVER_DIR)'
	@$(TEST) -coverpkg '$(COVER_PKGS)' -exec "env 'GOCOVERDIR=$(COVER_DIR)'" $(PKGS) -args -test.gocoverdir='$(COVER_DIR)' \
	  > bin/cover.log || { sed 's/coverage: .*//' bin/cover.log; exit 1; }
	$(GO) tool covdata percent -i '$(COVER_DIR)'
	$(GO) tool covdata textfmt -i '$(COVER_DIR)' -o bin/cover.out
	$(GO) tool cover -func bin/cover.out | tail -n 1

.PHONY: test-shortcuts
test-shortcuts: ## Run the scripts and the tests of hooks with edits.NoShortcuts, which must not change their output
	GOGC=400 MESH_AUDIT_TEST_NO_SHORTCUTS=1 $(GO) test -vet=off -timeout 30m -run '^TestScripts$$|EarlyJob|Hook' ./plugin

# The race detector slows tests down about tenfold, so it skips the long property tests and most command tests.
RACE       := CGO_ENABLED=1 $(GO) test -race -vet=off -short -timeout 30m
RACE_TESTS := Live|Remote|Interrupted|Verify|^Test(Cases|Regressions|DiffBookinfo|DiffGateways|LintManyErrors)$$|^TestScripts$$/upgrade-phases

race: ## Test concurrent code with the race detector
	$(RACE) -skip '^Test(ChangeIsRun|ChangeOfCompetingRoutesIsRun|RunningPods)$$' ./internal/predict/audit ./internal/load/input ./internal/model/mesh ./internal/load ./internal/load/git/revision ./internal/analyze/verify
	$(RACE) -run 'TestConcurrent|TestMeshWideChanges' ./internal/analyze/lint ./internal/analyze/change ./internal/advise/suggest
	$(RACE) -run '$(RACE_TESTS)' ./plugin

lint-modules: ## Lint new code in the conformance and e2e modules
	linter=$(LINTER) && for module in conformance e2e; do \
	  (cd $$module && $$linter run --enable $(STRICT) --new-from-rev $(RELEASE)) || exit 1; done

# The latest release, for bench-release and the stored files in testdata/compat.
API_RELEASE := 8ccd8558
# The commit whose audit/result is the baseline. apidiff would follow the aliases of the other packages, and freeze internal types.
RESULT_API  := d49fb483

bin/api/%.export:
	mkdir -p bin/api && apidiff=$$($(TOOL) -n apidiff) && source=$$(mktemp -d) && trap 'rm -rf "$$source"' EXIT && \
	  git archive -o "$$source/release.tar" $* go.mod go.sum audit/result && cd "$$source" && tar -xf release.tar && \
	  "$$apidiff" -w result.export ./audit/result && mv result.export '$(CURDIR)/$@'

# apidiff exits with 0 even if it finds changes.
compat: bin/api/$(RESULT_API).export ## Check the documented Go names, flags, JSON fields and stored files against earlier releases (needs the Git history)
	$(TOOL) apidiff -incompatible $< ./audit/result > bin/apidiff.txt
	! grep . bin/apidiff.txt
	$(GO) test -vet=off -run 'Example|TestCompat|TestSchemaIsCurrent|TestScripts/compat-' . ./plugin ./report

FUZZTIME ?= 5m

# go test -fuzz would instrument, and therefore recompile, every dependency. This instruments only our packages.
fuzz: ## Run every fuzz target for $(FUZZTIME)
	git grep -o '^func Fuzz[A-Za-z0-9]*' -- '*_test.go' | while IFS=': ' read -r file _ target; do \
	  (cd $$(dirname $$file) && $(GO) test -c -vet=off -gcflags "$$($(GO) list -m)/...=-d=libfuzzer" -o $(CURDIR)/bin/fuzz.test && \
	  $(CURDIR)/bin/fuzz.test -test.run - -test.fuzz "^$$target$$" -test.fuzztime $(FUZZTIME) -test.fuzzminimizetime 10x \
	    -test.fuzzcachedir $(CURDIR)/bin/fuzz/$$(dirname $$file)) || exit 1; done

# Minutes, the first time, for a process for each package of Istio and Kubernetes.
vet: ## Vet the modules that make lint does not cover
	cd conformance && $(GO) vet ./...
	cd e2e && $(GO) vet ./...

tidy: ## Check that each module's go.mod is tidy
	for module in . tools conformance e2e; do $(GO) -C $$module mod tidy -diff || exit 1; done

check-generate: generate ## Fail if a generated document is not current
	git diff --exit-code -- docs

vuln: ## Check dependencies for known vulnerabilities (needs the network)
	$(TOOL) govulncheck ./...

BENCH     ?= .
BENCHTIME ?= 2x

bench: ## Run the benchmarks of every stage on large meshes, and istiod's own generators on the same meshes
	$(GO) test -run - -bench '$(BENCH)' -benchmem -benchtime $(BENCHTIME) -timeout 2h ./internal/dev/bigmesh
	$(GO) test -run - -bench 'SuggestAndHTML|ReleaseCache' -benchtime $(BENCHTIME) ./plugin
	mkdir -p bin && $(GO) build -o bin/bigmesh ./internal/dev/bigmesh/cmd
	cd conformance && $(GO) build -o bin/ ./cmd/generate
	for shape in open scoped; do bin/bigmesh -shape $$shape -format yaml -o bin/$$shape.yaml && \
	  conformance/bin/generate -f bin/$$shape.yaml -sample 30 -predicted $$(bin/bigmesh -shape $$shape -measure) || exit 1; done

bin/releases/%:
	mkdir -p bin/releases && source=$$(mktemp -d) && trap 'rm -rf "$$source"' EXIT && \
	  git archive -o "$$source/release.tar" $* && cd "$$source" && tar -xf release.tar && \
	  $(GO) build -ldflags '-s -w' -o '$(CURDIR)/$@' ./cmd/kubectl-mesh_audit

SERVICES ?= 4000 10000
NODES    ?= 360
TASKS    ?= sidecars|route|lint

.PHONY: bench-release
bench-release: build bin/releases/$(API_RELEASE) ## Compare time and memory with the last release (select with SERVICES, NODES and TASKS)
	BIGMESH_PLUGIN='$(CURDIR)/$(BIN)' BIGMESH_REFERENCE='$(CURDIR)/bin/releases/$(API_RELEASE)' BIGMESH_SERVICES='$(SERVICES)' \
	  BIGMESH_NODES='$(NODES)' $(GO) test -vet=off -run - -bench '(Company|LivedIn)/./(habits|nodes|ambient|multicluster)/($(TASKS))' -benchtime 1x -timeout 2h ./internal/dev/bigmesh

##@ HTML report

# Only these targets need Node.js: the bundles are committed.
WEB := report/htmlreport/web
.PHONY: page page-check page-test picture

$(WEB)/node_modules/.package-lock.json: $(WEB)/package-lock.json
	cd $(WEB) && npm ci --ignore-scripts --no-audit --no-fund

page page-check page-test picture: $(WEB)/node_modules/.package-lock.json

page: ## Bundle the script and stylesheet of the HTML report
	cd $(WEB) && npm run -s build

page-check: ## Type-check and lint the HTML report's sources, and fail if a bundle is stale
	cd $(WEB) && npm run -s typecheck && npm run -s lint && npm run -s build -- --check

page-test: build ## Test the HTML reports in Chromium
	cd $(WEB) && npm test

picture: build ## Save the README's picture from the demo's HTML report (needs Chromium)
	cd $(WEB) && SCREENSHOTS=$(CURDIR)/docs node --test --test-name-pattern 'before-and-after picture' test/report.test.ts

##@ Real Istio and Kubernetes

KUBE := v1.38.0
KUBE_FLAGS := -X k8s.io/component-base/version.gitVersion=$(KUBE) -X k8s.io/component-base/version.gitMajor=1 -X k8s.io/component-base/version.gitMinor=38

# Unlike go build, go run keeps what it has linked in the build cache.
# install -C leaves an unchanged program alone, because another CI stage might be running it.
LINK := $(GO) run -exec 'install -C'

# To test another Kubernetes version, or to avoid compiling this one, set KUBE_BIN to a directory with these programs.
KUBE_PROGRAMS := kube-apiserver kube-controller-manager kubectl
KUBE_BIN      ?=

.PHONY: e2e-kubernetes
e2e-kubernetes:
	mkdir -p e2e/bin && rm -f $(addprefix e2e/bin/,$(KUBE_PROGRAMS))
ifeq ($(KUBE_BIN),)
	cd e2e && for name in $(KUBE_PROGRAMS); do \
	  $(LINK) -ldflags '-s -w $(KUBE_FLAGS)' k8s.io/kubernetes/cmd/$$name bin/$$name || exit 1; done
else
	ln -s $(addprefix $(abspath $(KUBE_BIN))/,$(KUBE_PROGRAMS)) e2e/bin/
endif

e2e-krew:
	mkdir -p e2e/bin
	cd e2e && for name in krew validate-krew-manifest; do \
	  $(LINK) -ldflags '-s -w' sigs.k8s.io/krew/cmd/$$name bin/$$name || exit 1; done

e2e-build: e2e-kubernetes e2e-krew ## Build the API server, controller manager, kubectl, krew, istiod and istioctl that make e2e runs, to e2e/bin
	cd e2e && $(LINK) -ldflags '-s -w' go.etcd.io/etcd/server/v3 bin/etcd
	cd conformance && $(LINK) -ldflags '-s -w' istio.io/istio/pilot/cmd/pilot-discovery ../e2e/bin/pilot-discovery
	cd conformance && $(LINK) -ldflags '-s -w' istio.io/istio/istioctl/cmd/istioctl ../e2e/bin/istioctl

e2e-dist:
	$(GO) run ./internal/dev/dist -version $(VERSION) -only $$($(GO) env GOOS)/$$($(GO) env GOARCH) -o e2e/bin/dist

e2e: build ## Run the plugin against a real API server, kubectl, krew and istiod (select tests with E2E_FLAGS)
	$(MAKE) -j 2 e2e-dist e2e-build
	cd e2e && $(GO) test -vet=off -count=1 -parallel 4 -timeout 45m -v $(E2E_FLAGS) .
	cd e2e && $(GO) test -vet=off -count=1 -v ./charts

.PHONY: e2e-capacity e2e-pushes
e2e-capacity: build e2e-build ## Compare the predicted memory with a real istiod's (needs an otherwise idle machine)
	cd e2e && $(GO) test -vet=off -count=1 -timeout 30m -v -run TestCapacity .

e2e-pushes: build e2e-build ## Compare the predicted pushes with a real istiod's
	cd e2e && $(GO) test -vet=off -count=1 -timeout 30m -v -run TestPushes .

.PHONY: bench-istioctl
bench-istioctl: build e2e-build ## Compare findings, time and API requests with istioctl analyze
	cd e2e && $(GO) test -vet=off -timeout 30m -v -run '^$$' -bench Istioctl -benchtime 1x .

.PHONY: gateway-conformance
gateway-conformance: build e2e-build ## Check predictions against the Gateway API conformance suite
	cd e2e && $(GO) test -vet=off -count=1 -timeout 20m -v -run TestGatewayConformance . -gateway-conformance

# The Istio version of conformance, conformance-full and conformance-record. The other targets use that of conformance/go.mod.
ISTIO ?= 1.31
# Each other version has a module file.
ISTIO_MOD := $(wildcard conformance/istio-$(ISTIO).mod)
ifeq ($(ISTIO),1.31)
JUDGE_BIN := bin
JUDGE_CMD := ./cmd/...
JUDGE_GO  := $(GO)
else ifneq ($(ISTIO_MOD),)
JUDGE_BIN := bin/$(ISTIO)
JUDGE_CMD := $(addprefix ./cmd/,conform edits genmesh judge)
JUDGE_GO  := GOFLAGS='$(GOFLAGS) -modfile=$(notdir $(ISTIO_MOD)) -tags=istio$(ISTIO)' $(GO)
else
$(error ISTIO=$(ISTIO) needs conformance/istio-$(ISTIO).mod)
endif

CONFORM := cd conformance && $(JUDGE_BIN)/conform -plugin ../$(BIN) -complete -q
GENMESH := $(JUDGE_BIN)/genmesh
MESHES  := $(JUDGE_BIN)/seeds
CASES   := $(wildcard testdata/cases/*/input.yaml testdata/cases/*/base.yaml testdata/cases/*/head.yaml)
REGRESS := $(wildcard testdata/regressions/*.yaml)
# Random meshes with fixed seeds; conformance-full has fresh ones, from BASE on.
SEEDS   ?= 50
FULL    ?= 2000
BASE    ?= $(shell date +%s)

# conform caches results by the hash of the judge's binary, which must therefore not contain the commit.
conformance-build: build ## Build istiod's generator and the conformance tools (needs the Go module proxy; ISTIO=1.32 selects that version)
	$(GO) build -buildvcs=false -o bin/ ./internal/dev/messages
	cd conformance && $(JUDGE_GO) build -buildvcs=false -o $(JUDGE_BIN)/ $(JUDGE_CMD)

# The judge is lenient: the regressions api-* set fields together that Istio's
# validation refuses, to have them all judged.
# To save time, only the version of go.mod also runs all of the module's tests, and compares cases, regressions, shapes and samples.
conformance: conformance-build ## Compare with the generators of istiod $(ISTIO), on random meshes of each family
ifeq ($(ISTIO_MOD),)
	cd conformance && MESH_AUDIT_JUDGE=$(CURDIR)/conformance/bin/judge $(GO) test -vet=off -timeout 30m ./...
	cd conformance && rm -rf bin/samples-meshes bin/shapes && bin/genmesh -shape all -o bin/shapes && bin/samples -o bin/samples-meshes
else
	cd conformance && $(JUDGE_GO) test -vet=off ./internal/istiodenv
endif
	cd conformance && rm -rf $(MESHES) && $(GENMESH) -seed 1 -n $(SEEDS) -o $(MESHES)
	cd conformance && for seed in 1 2 3 4 5 6; do $(GENMESH) -clusters -seed $$seed -n 1 -o $(MESHES) || exit 1; done
	cd conformance && for seed in 11 17 19 29 34 35; do $(GENMESH) -ambient -seed $$seed -n 1 -o $(MESHES) || exit 1; done
	cd conformance && $(GENMESH) -families pools -seed 1 -n 8 -o $(MESHES) && \
	  $(GENMESH) -families compliance,gateways,gatewayapi,pools -seed 101 -n 4 -o $(MESHES)
	cd conformance && $(GENMESH) -families extensions,gateways -seed 201 -n 2 -o $(MESHES) && \
	  $(GENMESH) -ambient -families extensions -seed 203 -o $(MESHES)
	cd conformance && for seed in 1 3 6; do $(GENMESH) -clusters -ambient -seed $$seed -o $(MESHES) || exit 1; done
	cd conformance && for seed in 103 112; do $(GENMESH) -clusters -ambient -families gatewayapi -seed $$seed -o $(MESHES) || exit 1; done
	$(GO) run ./internal/dev/meshtest/cmd -n 18 -o conformance/$(MESHES)
	$(CONFORM) -messages ../bin/messages -lenient -bytes-bars \
	  $(if $(ISTIO_MOD),,-rules rules.md $(addprefix ../,$(CASES) $(REGRESS)) bin/shapes/* bin/samples-meshes/*) $(MESHES)/*

PUSH_SEED   ?= 52000
PUSH_MESHES ?= 15

PUSH_SAMPLES := pushes-config pushes-ambient pushes-pods

# The samples run concurrently, because the judge mostly waits for istiod to settle.
.PHONY: conformance-pushes $(PUSH_SAMPLES)
conformance-pushes: conformance-build ## Compare the push cost with istiod $(ISTIO), for edits of sidecar meshes, ambient meshes and pods
	$(MAKE) --no-print-directory -j3 --output-sync $(PUSH_SAMPLES)

pushes-config: PUSH_MESH_FLAGS = -n $(PUSH_MESHES)
pushes-ambient: PUSH_MESH_FLAGS = -n $(PUSH_MESHES) -ambient
pushes-pods: PUSH_MESH_FLAGS = -n $$((($(PUSH_MESHES) + 1) / 2)) && $(GENMESH) -seed $(PUSH_SEED) -o $(JUDGE_BIN)/$@ -n $$(($(PUSH_MESHES) / 2)) -ambient
$(PUSH_SAMPLES):
	cd conformance && rm -rf $(JUDGE_BIN)/$@ && $(GENMESH) -seed $(PUSH_SEED) -o $(JUDGE_BIN)/$@ $(PUSH_MESH_FLAGS) && \
	  $(JUDGE_BIN)/edits -plugin ../$(BIN) -judge $(JUDGE_BIN)/judge -pushes -edit $(@:pushes-%=%) -each 2 -seed $(PUSH_SEED) $(JUDGE_BIN)/$@/*

conformance-full: conformance-build ## Compare on $(FULL) random meshes with fresh seeds (BASE=N starts at seed N; an interrupted run resumes)
	@echo "seeds from $(BASE); to go on: make conformance-full ISTIO=$(ISTIO) BASE=$(BASE) FULL=$(FULL)"
	cd conformance && rm -rf $(JUDGE_BIN)/full && $(GENMESH) -seed $(BASE) -n $(FULL) -o $(JUDGE_BIN)/full
	$(CONFORM) -bytes-bars $(JUDGE_BIN)/full/*
ifeq ($(ISTIO_MOD),)
	cd conformance && MESH_AUDIT_JUDGE=$(CURDIR)/conformance/bin/judge $(GO) test -vet=off -v -timeout 30m -run TestSuggest . -suggest-meshes 100
endif

ENVOY_SEED   := $(or $(ENVOY_SEED),$(BASE))
ENVOY_MESHES ?= 20
ENVOY_FIXED  := hidden-services server-first

# Network namespaces need root.
AS_ROOT = $(if $(filter 0,$(shell id -u)),,sudo)
ENVOYS  = $(AS_ROOT) bin/envoys -envoy '$(abspath $(ENVOY))' \
  -bootstrap "$$($(GO) list -m -f '{{.Dir}}' istio.io/istio)/tools/packaging/common/envoy_bootstrap.json"

.PHONY: envoy-conformance
envoy-conformance: conformance-build ## Compare the request simulation with real Envoys on random meshes (needs ENVOY=BINARY, and root or sudo)
	@echo "to repeat this run: make envoy-conformance ENVOY_SEED=$(ENVOY_SEED) ENVOY_MESHES=$(ENVOY_MESHES)"
	cd conformance && $(AS_ROOT) rm -rf bin/envoy-seeds && mkdir bin/envoy-seeds && cp -R $(addprefix ../testdata/envoy/,$(ENVOY_FIXED)) bin/envoy-seeds
	cd conformance && $(ENVOYS) -seed $(ENVOY_SEED) -n $(ENVOY_MESHES) $(addprefix bin/envoy-seeds/,$(ENVOY_FIXED))
	$(GO) test -vet=off -count=1 -v -run 'TestEnvoyRecordings|TestHiddenServices|TestGreeting' ./internal/analyze/explain \
	  -recordings $(CURDIR)/conformance/bin/envoy-seeds -agreement 99.5
	$(GO) test -vet=off -count=1 -exec '$(AS_ROOT) unshare --net' -run TestScripts/envoy-real ./plugin -envoy '$(abspath $(ENVOY))'

ZTUNNEL_SEED   := $(or $(ZTUNNEL_SEED),$(BASE))
ZTUNNEL_MESHES ?= 20

.PHONY: ztunnel-conformance
ztunnel-conformance: conformance-build ## Compare the request simulation with real ztunnels on random meshes (needs ZTUNNEL=BINARY, and root or sudo)
	@echo "to repeat this run: make ztunnel-conformance ZTUNNEL_SEED=$(ZTUNNEL_SEED) ZTUNNEL_MESHES=$(ZTUNNEL_MESHES)"
	cd conformance && $(AS_ROOT) rm -rf bin/ztunnel-seeds && $(AS_ROOT) bin/envoys -ztunnel '$(abspath $(ZTUNNEL))' -o bin/ztunnel-seeds \
	  -cni-rules "$$($(GO) list -m -f '{{.Dir}}' istio.io/istio)/cni/pkg/iptables/testdata/default.golden" -seed $(ZTUNNEL_SEED) -n $(ZTUNNEL_MESHES)
	$(GO) test -vet=off -count=1 -v -run TestZtunnelRecordings ./internal/analyze/explain -ztunnel-recordings $(CURDIR)/conformance/bin/ztunnel-seeds

##@ Release

VERSION   ?= v0.1.0
PLATFORMS ?=
IMAGE     ?= ghcr.io/$(shell echo '$(REPOSITORY)' | tr A-Z a-z):$(VERSION)
# The first container builder that works.
BUILDER   ?= $(shell for name in docker podman buildah; do $$name info > /dev/null 2>&1 && echo $$name && break; done)

.PHONY: archives image
dist: archives ## Build a release: the archives and, if Docker, Podman or Buildah is available, the container image
	@builder='$(BUILDER)'; arch=$$($(GO) env GOARCH); \
	if [ -z "$$builder" ]; then echo "The container image was not built: it needs Docker, Podman or Buildah."; \
	elif ! grep -q linux_$$arch dist/checksums.txt; then echo "The container image was not built: PLATFORMS omits linux/$$arch."; \
	else $(MAKE) image BUILDER="$$builder"; fi

archives: ## Build the archives, checksums, krew manifest and Homebrew formula to dist/ (limit with PLATFORMS=linux/amd64,...)
	$(GO) run ./internal/dev/dist -version $(VERSION) -repository $(REPOSITORY) -only '$(PLATFORMS)'

image: ## Build the container image from the archives in dist/
	$(or $(BUILDER),docker) build $(IMAGE_FLAGS) --build-arg REPOSITORY=$(REPOSITORY) -t $(IMAGE) -f Dockerfile dist

dist-check: ## Build the release, and test each installation method and the generated CI jobs (needs the tools of .ci/install --long)
	$(MAKE) -j 2 archives e2e-krew
	cd e2e && MESH_AUDIT_REPOSITORY=$(REPOSITORY) MESH_AUDIT_PLATFORMS='$(PLATFORMS)' $(GO) test -vet=off -count=1 -timeout 30m ./release

##@ Recordings

# A measurement mostly waits for Envoy to become idle, so several run concurrently. An interrupted run resumes from bin/shapes.
.PHONY: proxy-memory proxy-memory-fit
proxy-memory: conformance-build ## Measure real Envoys again and fit the proxy memory model (needs ENVOY=BINARY, and root or sudo)
	set -e; for set in fitted unseen waypoints lua-fitted lua-unseen; do \
	  $(GO) run ./internal/dev/shape/cmd internal/predict/proxymem/testdata/$$set.jsonl bin/shapes/$$set; \
	  (cd conformance && $(ENVOYS) -memory -jobs 3 ../bin/shapes/$$set/*) > bin/$$set.jsonl; \
	  mv bin/$$set.jsonl internal/predict/proxymem/testdata/; done
	rm -rf bin/shapes
	$(MAKE) proxy-memory-fit

proxy-memory-fit: ## Fit the proxy memory model to the recorded measurements, and print its errors
	$(GO) test -vet=off -count=1 -v -run TestFit ./internal/predict/proxymem -update
	$(GO) test -vet=off -count=1 -v -run TestUnseenMeshes ./internal/predict/proxymem

conformance-record: conformance-build ## Record the output of istiod $(ISTIO) for make test (testdata/oracle, regressions, multicluster)
	conformance/record.sh $(ISTIO) conformance/$(JUDGE_BIN)
	conformance/record-clusters.sh $(ISTIO) conformance/$(JUDGE_BIN)

pushes-record: conformance-build ## Record the pushes that istiod $(ISTIO) sends after each change (testdata/pushes)
	conformance/record-pushes.sh $(ISTIO) conformance/$(JUDGE_BIN)
