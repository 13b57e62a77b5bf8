apiVersion: v1
kind: ConfigMap
metadata: {name: istio, namespace: istio-system}
data: {mesh: "outboundTrafficPolicy: {mode: ALLOW_ANY}"}
---
apiVersion: v1
kind: Namespace
metadata: {name: shop, labels: {istio-injection: enabled}}
---
apiVersion: v1
kind: Namespace
metadata: {name: billing, labels: {istio-injection: enabled}}
---
apiVersion: security.istio.io/v1
kind: PeerAuthentication
metadata: {name: default, namespace: istio-system}
spec: {mtls: {mode: STRICT}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  selector: {matchLabels: {app: web}}
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: app, ports: [{containerPort: 80}]}]}}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec: {clusterIP: 10.96.1.1, selector: {app: web}, ports: [{name: http, port: 80}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: invoice, namespace: billing}
spec:
  selector: {matchLabels: {app: invoice}}
  template: {metadata: {labels: {app: invoice}}, spec: {containers: [{name: app, image: app, ports: [{containerPort: 80}]}]}}
---
apiVersion: v1
kind: Service
metadata: {name: invoice, namespace: billing}
spec: {clusterIP: 10.96.1.2, selector: {app: invoice}, ports: [{name: http, port: 80}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: payment, namespace: billing}
spec:
  selector: {matchLabels: {app: payment}}
  template: {metadata: {labels: {app: payment}}, spec: {containers: [{name: app, image: app, ports: [{containerPort: 9000}]}]}}
---
apiVersion: v1
kind: Service
metadata: {name: payment, namespace: billing}
spec: {clusterIP: 10.96.1.3, selector: {app: payment}, ports: [{name: grpc, port: 9000}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: db, namespace: billing}
spec:
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: app, image: app, ports: [{containerPort: 5432}]}]}}
---
apiVersion: v1
kind: Service
metadata: {name: db, namespace: billing}
spec: {clusterIP: None, selector: {app: db}, ports: [{name: tcp, port: 5432}]}
---
apiVersion: networking.istio.io/v1
kind: Sidecar
metadata: {name: default, namespace: shop}
spec:
  egress:
  - hosts:
    - ./*
---
apiVersion: telemetry.istio.io/v1
kind: Telemetry
metadata: {name: passthrough-logs, namespace: "istio-system"}
spec:
  accessLogging:
  - providers: [{name: envoy}]
    filter:
      expression: xds.route_name == 'block_all' || xds.cluster_name in
        ['PassthroughCluster', 'BlackHoleCluster', 'AllowAnyDynamicDNSCluster']
