---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: archive, namespace: data}
spec:
  hosts: [archive]
  http: [{directResponse: {status: 503}}]
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: unused, namespace: data}
spec:
  hosts: [unused]
  http: [{directResponse: {status: 503}}]
