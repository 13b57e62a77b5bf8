apiVersion: networking.istio.io/v1
kind: Sidecar
metadata: {name: typo, namespace: shop}
spec:
  egres: [] # want: Sidecar shop/typo: unknown field "spec.egres": the API server drops it (kept)
  egress:
  - hosts: ["./*"]
---
apiVersion: networking.istio.io/v1beta1
kind: VirtualService
metadata: {name: nested, namespace: shop}
spec:
  hosts: [web]
  http:
  - route:
    - destination:
        host: web
        sub_set: v1 # want: VirtualService shop/nested: unknown field "spec.http[0].route[0].destination.sub_set": the API server drops it (kept)
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: number, namespace: shop}
spec:
  hosts: [web]
  http:
  - route:
    - destination:
        host: web
        port:
          number: "80" # want: VirtualService shop/number: spec.http[0].route[0].destination.port.number: expected an integer, found "80"
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: negative, namespace: shop}
spec:
  hosts: [web]
  http:
  - route:
    - destination: {host: web, port: {number: -1}} # want: VirtualService shop/negative: spec.http[0].route[0].destination.port.number: -1 is out of range for uint32
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: nothing, namespace: shop}
spec:
  hosts: [web]
  http:
  - null # want: VirtualService shop/nothing: spec.http[0]: must not be null
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: enum, namespace: shop}
spec:
  host: web
  trafficPolicy:
    tls:
      mode: PLAIN # want: DestinationRule shop/enum: spec.trafficPolicy.tls.mode: "PLAIN" is not one of DISABLE, SIMPLE, MUTUAL, ISTIO_MUTUAL
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: required, namespace: shop}
spec:
  subsets: [] # want: DestinationRule shop/required: spec.host is missing
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: version, namespace: shop}
spec:
  host: web
  subsets:
  - name: v1
    labels:
      version: 1.0 # want: DestinationRule shop/version: spec.subsets[0].labels.version: expected a string, found 1
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: hosts, namespace: shop}
spec:
  hosts: example.com # want: ServiceEntry shop/hosts: spec.hosts: expected a list, found a string
---
apiVersion: networking.istio.io/v1 # want: EnvoyFilter shop/ef: EnvoyFilter.networking.istio.io is not supported in API version v1
kind: EnvoyFilter
metadata: {name: ef, namespace: shop}
---
apiVersion: networking.istio.io/v1alpha3
kind: EnvoyFilter
metadata: {name: free, namespace: shop}
spec:
  configPatches:
  - applyTo: CLUSTER
    patch:
      operation: MERGE
      value: {any_thing: [1, null, {x: 1.5}]}
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: timeout, namespace: shop}
spec: # want: VirtualService shop/timeout: spec:
  hosts: [web]
  http:
  - timeout: soon
    route: [{destination: {host: web}}]
