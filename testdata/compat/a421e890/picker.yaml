apiVersion: apps/v1
kind: Deployment
metadata: {name: istiod, namespace: istio-system}
spec:
  selector: {matchLabels: {app: istiod}}
  template:
    metadata: {labels: {app: istiod}}
    spec:
      containers:
      - name: discovery
        image: docker.io/istio/pilot:1.31.0
        args: [discovery, --domain, corp.internal]
        env:
        - {name: ENABLE_GATEWAY_API_INFERENCE_EXTENSION, value: 'true'}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: inference, namespace: llm}
spec:
  gatewayClassName: istio
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: chat, namespace: llm}
spec:
  parentRefs: [{name: inference}]
  rules: [{backendRefs: [{group: inference.networking.k8s.io, kind: InferencePool, name: chat}]}]
---
apiVersion: inference.networking.k8s.io/v1
kind: InferencePool
metadata: {name: chat, namespace: llm}
spec:
  selector: {matchLabels: {app: chat}}
  targetPorts: [{number: 8000}]
  endpointPickerRef: {name: picker, port: {number: 9002}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: chat, namespace: llm}
spec:
  selector: {matchLabels: {app: chat}}
  template:
    metadata: {labels: {app: chat}}
    spec:
      containers:
      - {name: server, image: example.com/chat:1, ports: [{containerPort: 8000}, {containerPort: 9002}]}
---
apiVersion: v1
kind: Service
metadata: {name: picker, namespace: llm}
spec:
  selector: {app: chat}
  ports: [{name: grpc, port: 9002}]
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: picker, namespace: llm}
spec:
  host: picker
  trafficPolicy:
    tls: {mode: SIMPLE, insecureSkipVerify: true}
