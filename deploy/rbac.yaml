# Read-only permissions for mesh-audit. They do not include Secrets, exec or any ConfigMap
# other than those named below.
#
# Bind the roles to a user or service account:
#   kubectl create clusterrolebinding mesh-audit --clusterrole=mesh-audit --user=USER
#   kubectl -n istio-system create rolebinding mesh-audit --role=mesh-audit --user=USER
# To grant access to one namespace, for use with --only-namespace:
#   kubectl -n shop create rolebinding mesh-audit --clusterrole=mesh-audit --user=USER
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mesh-audit
rules:
  - apiGroups: [""]
    resources: [services, pods, nodes]
    verbs: [list]
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get, list]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list]
  - apiGroups: [apps]
    resources: [deployments, statefulsets, daemonsets, replicasets]
    verbs: [list]
  - apiGroups: [batch]
    resources: [jobs, cronjobs]
    verbs: [list]
  - apiGroups: [networking.k8s.io]
    resources: [ingresses, ingressclasses, networkpolicies]
    verbs: [list]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations, validatingwebhookconfigurations]
    verbs: [list]
  - apiGroups: [apiregistration.k8s.io]
    resources: [apiservices]
    verbs: [list]
  - apiGroups: [monitoring.coreos.com]
    resources: [podmonitors, servicemonitors]
    verbs: [list]
  - apiGroups: [keda.sh]
    resources: [scaledobjects]
    verbs: [list]
  - apiGroups: [networking.istio.io]
    resources:
      - destinationrules
      - envoyfilters
      - gateways
      - proxyconfigs
      - serviceentries
      - sidecars
      - virtualservices
      - workloadentries
      - workloadgroups
    verbs: [list]
  - apiGroups: [security.istio.io]
    resources: [authorizationpolicies, peerauthentications, requestauthentications]
    verbs: [list]
  - apiGroups: [telemetry.istio.io]
    resources: [telemetries]
    verbs: [list]
  - apiGroups: [extensions.istio.io]
    resources: [wasmplugins, trafficextensions]
    verbs: [list]
  # Gateway API resources, if their CRDs are installed.
  - apiGroups: [gateway.networking.k8s.io]
    resources:
      - backendtlspolicies
      - gatewayclasses
      - gateways
      - grpcroutes
      - httproutes
      - listenersets
      - referencegrants
      - tcproutes
      - tlsroutes
      - udproutes
    verbs: [list]
  # The CRD versions determine which Gateway API kinds istiod reads.
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames:
      - backendtlspolicies.gateway.networking.k8s.io
      - grpcroutes.gateway.networking.k8s.io
      - httproutes.gateway.networking.k8s.io
      - tcproutes.gateway.networking.k8s.io
      - tlsroutes.gateway.networking.k8s.io
    verbs: [get]
  - apiGroups: [gateway.networking.x-k8s.io]
    resources: [xbackendtrafficpolicies, xlistenersets]
    verbs: [list]
  - apiGroups: [inference.networking.k8s.io, inference.networking.x-k8s.io]
    resources: [inferencepools]
    verbs: [list]
  - apiGroups: [multicluster.x-k8s.io]
    resources: [serviceexports, serviceimports]
    verbs: [list]
---
# Access to the mesh configuration and istiod's scaling settings. Create this Role in each istiod
# namespace. Add the ConfigMap names for any revisions (istio-REVISION) and for SHARED_MESH_CONFIG.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: mesh-audit
  namespace: istio-system
rules:
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [istio]
    verbs: [get]
  - apiGroups: [""]
    resources: [limitranges, resourcequotas]
    verbs: [list]
  - apiGroups: [autoscaling]
    resources: [horizontalpodautoscalers]
    verbs: [list]
  - apiGroups: [autoscaling.k8s.io]
    resources: [verticalpodautoscalers]
    verbs: [list]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [list]
