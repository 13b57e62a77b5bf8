# Each line that a diagnostic must point at says so; everything else is silent.
apiVersion: v1
kind: Service
metadata: {name: ports-object, namespace: shop}
spec:
  ports: {} # want: Service shop/ports-object: spec.ports: expected a list, found an object
---
apiVersion: v1
kind: Service
metadata: {name: port-range, namespace: shop}
spec:
  ports:
  - name: http
    port: 80
  - name: big
    port: 70000 # want: Service shop/port-range: spec.ports[1].port: port 70000 is not between 1 and 65535
---
apiVersion: v1
kind: Service
metadata: {name: port-huge, namespace: shop}
spec:
  ports:
  - port: 99999999999999999999 # want: Service shop/port-huge: spec.ports.port: expected an integer (int32), found 100000000000000000000
---
apiVersion: v1
kind: Service
metadata: {name: target, namespace: shop}
spec:
  ports:
  - port: 80
    targetPort: 0.5 # want: Service shop/target: spec.ports.targetPort: expected an integer (int32), found 0.5
---
apiVersion: v1
kind: Service
metadata: {name: unnamed, namespace: shop}
spec:
  ports:
  - port: 80 # want: Service shop/unnamed: spec.ports[0].name is missing
  - port: 81
    name: b
---
apiVersion: v1
kind: Service
metadata: {name: typo, namespace: shop}
spec:
  ports:
  - port: 80
    targetport: 8080 # want: Service shop/typo: unknown field "spec.ports[0].targetport": it has no effect (kept)
---
kind: Service # want: Service/x: apiVersion is missing
metadata: {name: x}
---
apiVersion: v1 # want: /x: kind is missing
metadata: {name: x}
---
apiVersion: v1 # want: Service: metadata is missing
kind: Service
---
apiVersion: v1
kind: Pod
metadata: {generateName: web-, namespace: shop}
spec: {containers: [{name: app}]}
---
apiVersion: v1
kind: Pod
metadata:
  name: [a] # want: Pod: metadata.name: expected a string, found a list
---
apiVersion: v1
kind: Pod
metadata: {name: port-text}
spec:
  containers:
  - name: web
    ports:
    - containerPort: "80" # want: Pod default/port-text: spec.containers.ports.containerPort: expected an integer (int32), found a string
---
apiVersion: v1
kind: Pod
metadata:
  name: twice
  name: again # want: Pod default/again: key "name" is already set on line (kept)
spec: {containers: [{name: app}]}
---
apiVersion: v1
kind: Service
metadata:
  name: label-number
  labels: {version: 1} # want: Service default/label-number: metadata.labels: expected a string, found a number
---
apiVersion: v1
kind: Service
metadata:
  name: Upper # want: Service default/Upper: metadata.name "Upper"
spec: {ports: [{port: 80}]}
---
apiVersion: apps/v1beta1 # want: Deployment default/old: Deployment.apps is not supported in API version v1beta1
kind: Deployment
metadata: {name: old}
---
- apiVersion: v1 # want: : expected an object, found a list
---
just text # want: : expected an object, found a string
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: addresses, labels: {kubernetes.io/service-name: web}}
addressType: IPv4
endpoints:
- addresses:
  - nowhere # want: EndpointSlice default/addresses: endpoints[0].addresses[0]: "nowhere" is not an address of type IPv4
---
apiVersion: v1
kind: Service
metadata: {name: fine}
spec: {ports: [{port: 80}]}
status: {novelty: true}
