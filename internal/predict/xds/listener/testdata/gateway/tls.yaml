# TLS contexts of every mode, and what merges on one port.
apiVersion: networking.istio.io/v1
kind: Gateway
metadata:
  name: g1
  namespace: auth
  creationTimestamp: '2024-03-01T09:01:00Z'
spec:
  selector:
    istio: edge-gw
  servers:
  - port:
      number: 443
      protocol: HTTPS
      name: https
    hosts:
    - a.example.com
    - b.example.com
    tls:
      mode: SIMPLE
      credentialName: cred
  - port:
      number: 443
      protocol: HTTPS
      name: https-m
    hosts:
    - m.example.com
    name: named
    tls:
      mode: MUTUAL
      credentialName: mc
      subjectAltNames:
      - one
      - two
      minProtocolVersion: TLSV1_2
      cipherSuites:
      - ECDHE-RSA-AES128-GCM-SHA256
      - bogus
  - port:
      number: 443
      protocol: HTTPS
      name: https-o
    hosts:
    - o.example.com
    tls:
      mode: OPTIONAL_MUTUAL
      credentialName: oc
  - port:
      number: 443
      protocol: HTTPS
      name: https-f
    hosts:
    - f.example.com
    tls:
      mode: MUTUAL
      serverCertificate: /c
      privateKey: /k
      caCertificates: /ca
      maxProtocolVersion: TLSV1_3
  - port:
      number: 443
      protocol: HTTPS
      name: https-i
    hosts:
    - i.example.com
    tls:
      mode: ISTIO_MUTUAL
  - port:
      number: 443
      protocol: HTTPS
      name: https-s
    hosts:
    - s.example.com
    tls:
      mode: SIMPLE
      credentialNames:
      - k1
      - k2
      subjectAltNames:
      - san
  - port:
      number: 443
      protocol: HTTPS
      name: https-dup
    hosts:
    - a.example.com
    tls:
      mode: SIMPLE
      credentialName: cred
  - port:
      number: 9002
      protocol: TLS
      name: tls-term
    hosts:
    - t.example.com
    tls:
      mode: SIMPLE
      credentialName: cred
  - port:
      number: 9003
      protocol: TLS
      name: tls-im
    hosts:
    - t.example.com
    tls:
      mode: ISTIO_MUTUAL
---
apiVersion: networking.istio.io/v1
kind: Gateway
metadata:
  name: g2
  namespace: edge
  creationTimestamp: '2024-03-01T09:02:00Z'
spec:
  selector:
    istio: edge-gw
  servers:
  - port:
      number: 443
      protocol: HTTPS
      name: https
    hosts:
    - c.example.com
    tls:
      mode: SIMPLE
      credentialName: kubernetes-gateway://edge/x
  - port:
      number: 8443
      protocol: HTTP
      name: plain
    hosts:
    - plain.com
  - port:
      number: 443
      protocol: HTTPS
      name: late
    hosts:
    - late.example.com
    tls:
      mode: SIMPLE
      credentialName: cred
  - port:
      number: 443
      protocol: HTTPS
      name: bound
    hosts:
    - c.example.com
    bind: 10.1.2.3
    tls:
      mode: SIMPLE
      credentialName: cred
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata:
  name: v1
  namespace: auth
  creationTimestamp: '2024-03-01T09:03:00Z'
spec:
  hosts:
  - '*.example.com'
  gateways:
  - g1
  http:
  - route:
    - destination:
        host: bin.auth.svc.cluster.local
  tcp:
  - match:
    - port: 9002
    - port: 9003
    route:
    - destination:
        host: db.auth.svc.cluster.local
        port:
          number: 9000
        subset: v1
