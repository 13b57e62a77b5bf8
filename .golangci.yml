version: "2"
linters:
  default: none
  enable:
    - errcheck
    - govet
    - ineffassign
    - staticcheck
    - unused
    - errorlint
    - misspell
    - unparam
    - revive
    - importas
    - depguard
    - nolintlint
  settings:
    # The Makefile enables lll, exhaustive and nilerr for new code.
    lll:
      line-length: 140
    exhaustive:
      default-signifies-exhaustive: true
    errcheck:
      exclude-functions:
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    importas:
      no-unaliased: false
      alias:
        - {pkg: k8s.io/api/core/v1, alias: corev1}
        - {pkg: k8s.io/api/apps/v1, alias: appsv1}
        - {pkg: k8s.io/api/batch/v1, alias: batchv1}
        - {pkg: k8s.io/api/discovery/v1, alias: discoveryv1}
        - {pkg: k8s.io/apimachinery/pkg/apis/meta/v1, alias: metav1}
        - {pkg: istio.io/client-go/pkg/apis/networking/v1, alias: networkingv1}
    depguard:
      rules:
        judge:
          deny:
            - pkg: istio.io/istio
              desc: the real generator judges the plugin from conformance/ and is never linked into it
            - pkg: github.com/pkg/errors
              desc: use fmt.Errorf with %w
    staticcheck:
      # SA1019: istiod itself reads and sends deprecated fields, and so must the model.
      checks: [all, -SA1019, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, -QF1001, -QF1008]
    revive:
      rules:
        - name: exported
        - name: package-comments
        - name: error-strings
        - name: indent-error-flow
        - name: unused-parameter
  exclusions:
    rules:
      # A helper of a test may take what only one of its callers varies; a method
      # of an interface may not choose its results.
      - {path: _test\.go, linters: [unparam]}
      - {path: authz_principals\.go, linters: [unparam]}
      # These test tables predate the line limit. Rewording a message changes their lines.
      - path: ^(plugin/diff_(admitted|around|callers|conditions|gateways|meaning|others|successors)|internal/model/mesh/refused)_test\.go
        linters: [lll]
      # Only the conformance module may import istiod's generator.
      - {path: ^conformance/, linters: [depguard], text: istio\.io/istio}
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
formatters:
  enable:
    - gofmt
