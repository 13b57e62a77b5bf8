apiVersion: v1
kind: Service
metadata: {name: kubelet, namespace: kube-system}
spec:
  clusterIP: None
  ports: [{name: https-metrics, port: 10250}]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: kubelet, namespace: kube-system, labels: {kubernetes.io/service-name: kubelet}}
addressType: IPv4
ports: [{name: https-metrics, port: 10250}]
endpoints:
- {addresses: [10.0.0.1], targetRef: {kind: Node, name: node-1}}
- {addresses: [10.0.0.2], targetRef: {kind: Node, name: node-2}}
- {addresses: [10.0.0.3], targetRef: {kind: Node, name: node-3}}
