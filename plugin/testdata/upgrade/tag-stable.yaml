# The shape of the output of istioctl tag generate stable --revision REVISION (Istio istioctl/pkg/tag/generate.go).
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  labels:
    app: sidecar-injector
    app.kubernetes.io/instance: istio
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: istiod
    app.kubernetes.io/part-of: istio
    istio.io/rev: REVISION
    istio.io/tag: stable
    release: istio
  name: istio-revision-tag-stable
webhooks:
- admissionReviewVersions:
  - v1
  clientConfig:
    caBundle: Y2VydGlmaWNhdGU=
    service:
      name: istiod-REVISION
      namespace: istio-system
      path: /inject
      port: 443
  failurePolicy: Fail
  name: rev.namespace.sidecar-injector.istio.io
  namespaceSelector:
    matchExpressions:
    - key: istio.io/rev
      operator: In
      values:
      - stable
    - key: istio-injection
      operator: DoesNotExist
  objectSelector:
    matchExpressions:
    - key: sidecar.istio.io/inject
      operator: NotIn
      values:
      - "false"
  reinvocationPolicy: Never
  rules:
  - apiGroups:
    - ""
    apiVersions:
    - v1
    operations:
    - CREATE
    resources:
    - pods
  sideEffects: None
- admissionReviewVersions:
  - v1
  clientConfig:
    caBundle: Y2VydGlmaWNhdGU=
    service:
      name: istiod-REVISION
      namespace: istio-system
      path: /inject
      port: 443
  failurePolicy: Fail
  name: rev.object.sidecar-injector.istio.io
  namespaceSelector:
    matchExpressions:
    - key: istio.io/rev
      operator: DoesNotExist
    - key: istio-injection
      operator: DoesNotExist
  objectSelector:
    matchExpressions:
    - key: sidecar.istio.io/inject
      operator: NotIn
      values:
      - "false"
    - key: istio.io/rev
      operator: In
      values:
      - stable
  reinvocationPolicy: Never
  rules:
  - apiGroups:
    - ""
    apiVersions:
    - v1
    operations:
    - CREATE
    resources:
    - pods
  sideEffects: None

---
apiVersion: v1
kind: Service
metadata:
  labels:
    app: istiod
    app.kubernetes.io/instance: istio
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: istiod
    app.kubernetes.io/part-of: istio
    istio: pilot
    istio.io/rev: REVISION
    istio.io/tag: stable
    release: istio
  name: istiod-revision-tag-stable
  namespace: istio-system
spec:
  ports:
  - {name: grpc-xds, port: 15010, protocol: TCP, targetPort: 0}
  - {name: https-dns, port: 15012, protocol: TCP, targetPort: 0}
  - {name: https-webhook, port: 443, protocol: TCP, targetPort: 15017}
  - {name: http-monitoring, port: 15014, protocol: TCP, targetPort: 0}
  selector:
    app: istiod
    istio.io/rev: REVISION
status:
  loadBalancer: {}
