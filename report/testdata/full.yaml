apiVersion: mesh-audit/v1alpha1
gaps:
- all: true
  kind: unread
  object:
    kind: EnvoyFilter
    name: ""
  text: 'forbidden: patches are missing'
- counted: true
  kind: assumed
  object:
    kind: RequestAuthentication
    name: jwt
    namespace: edge
  proxies:
  - edge/gw-0
  text: 'key sets: 1'
- counted: true
  kind: assumed
  object:
    kind: RequestAuthentication
    name: jwt
    namespace: shop
  proxies:
  - shop/db-0
  text: 'key sets: 1'
- kind: assumed
  text: 3 Pods from the templates of 2 workloads
groups:
- bytes:
    cds: 1000
    eds: 450
    lds: 20750
    rds: 800
    total: 23000
  counts:
    cds: 2
    eds: 1
    endpointRows: 3
    lds: 3
    rds: 1
  id: g1
  kind: sidecar
  namespace: shop
  proxies: 2
  scope: s1
  workload: "deployment/evil\e[31m\n<script>|‮\t"
- bytes:
    cds: 1000
    eds: 450
    lds: 20750
    rds: 800
    total: 23000
  counts:
    cds: 2
    eds: 1
    endpointRows: 3
    lds: 3
    rds: 1
  id: g2
  kind: router
  namespace: edge
  proxies: 1
  scope: s2
  workload: deployment/gw
- bytes:
    cds: 1000
    eds: 450
    lds: 20750
    rds: 800
    total: 23000
  counts:
    cds: 2
    eds: 1
    endpointRows: 3
    lds: 3
    rds: 1
  id: g3
  kind: sidecar
  namespace: shop
  proxies: 1
  resized:
    lds:
    - bytes: 2410
      name: 0.0.0.0_80
  resources:
    lds:
    - bytes: 17750
      name: virtualInbound
  scope: s1
  without:
    lds:
    - 10.0.0.7_3306
  workload: statefulset/db
kind: ScopeReport
mesh:
  assumed: 3
  controlPlanes:
  - flags:
      PILOT_FILTER_GATEWAY_CLUSTER_CONFIG: "true"
    namespace: istio-system
    outboundTrafficPolicy: ALLOW_ANY
    proxies: 4
    revision: default
    rootNamespace: istio-system
    tags:
    - "evil\e[31m\n<script>|‮\t"
    version: 1.31.0
    versionAssumed: true
  endpointRows: 12
  namespaces: 3
  proxies: 4
  services: 7
  totals:
    bytes: 91000
    connections: 4
    endpointRows: 20
proxies:
- bytes:
    cds: 1000
    eds: 450
    lds: 20750
    rds: 800
    total: 23000
  counts:
    cds: 2
    eds: 1
    endpointRows: 3
    lds: 3
    rds: 1
  group: g2
  kind: router
  name: gw-0
  namespace: edge
  revision: default
  version: 1.31.0
  workload: deployment/gw
- assumed: true
  bytes:
    cds: 1000
    eds: 450
    lds: 20750
    rds: 800
    total: 23000
  counts:
    cds: 2
    eds: 1
    endpointRows: 3
    lds: 3
    rds: 1
  group: g1
  kind: sidecar
  name: cart-0
  namespace: shop
  revision: default
  version: 1.31.0
  workload: "deployment/evil\e[31m\n<script>|‮\t"
- assumed: true
  bytes:
    cds: 1000
    eds: 450
    lds: 20750
    rds: 800
    total: 23000
  counts:
    cds: 2
    eds: 1
    endpointRows: 3
    lds: 3
    rds: 1
  group: g1
  kind: sidecar
  name: cart-1
  namespace: shop
  revision: default
  version: 1.31.0
  workload: "deployment/evil\e[31m\n<script>|‮\t"
- assumed: true
  bytes:
    cds: 1000
    eds: 450
    lds: 20750
    rds: 800
    total: 23000
  counts:
    cds: 2
    eds: 1
    endpointRows: 3
    lds: 3
    rds: 1
  group: g3
  kind: sidecar
  name: db-0
  namespace: shop
  revision: default
  version: 1.31.0
  workload: statefulset/db
reasons:
- field: metadata.annotations
  object:
    kind: Service
    name: "evil\e[31m\n<script>|‮\t"
    namespace: shop
    source:
      file: a.yaml
      line: 7
  rule: VIS-2
  text: exported to every namespace
remainder:
- bytes: 17750
  name: inbound
  proxies: 3
  total: 53250
- bytes: 2250
  name: shared listeners
  proxies: 3
  total: 6750
scopes:
- by:
    kind: Sidecar
    name: "evil\e[31m\n<script>|‮\t"
    namespace: shop
    source:
      file: b.yaml
      line: 3
  id: s1
  resources:
    cds:
    - bytes: 1000
      name: outbound|3306||db.shop.svc.cluster.local
      parts:
      - rule: "shop/evil\e[31m\n<script>|‮\t"
        type: EDS
      service: db.shop.svc.cluster.local
    eds:
    - bytes: 450
      endpoints: 3
      name: outbound|3306||db.shop.svc.cluster.local
      service: db.shop.svc.cluster.local
    lds:
    - because:
      - 0
      bytes: 2400
      name: 0.0.0.0_80
      parts:
      - match: app:h2c,http/1.1
        to:
        - rds 80
      - match: default
        to:
        - cluster PassthroughCluster
    - bytes: 600
      name: 10.0.0.7_3306
      parts:
      - match: ""
        to:
        - cluster outbound|3306||db.shop.svc.cluster.local
    rds:
    - bytes: 800
      name: "80"
      parts:
      - by:
          kind: VirtualService
          name: web
          namespace: shop
        domains:
        - a
        - b
        - c
        - d
        matches:
        - /cart*
        - /*
        name: web.shop.svc.cluster.local:80
        to:
        - outbound|80||web.shop.svc.cluster.local
  text: "Sidecar shop/evil\e[31m\n<script>|‮\t"
- id: s2
  text: gateways of edge
services:
- addresses: 3
  bytes: 9000
  headless: true
  host: db.shop.svc.cluster.local
  namespace: shop
  proxies: 3
  ref:
    kind: ""
    name: ""
  total: 27000
- addresses: 2
  bytes: 1000
  host: "evil\e[31m\n<script>|‮\t"
  istiod: true
  namespace: shop
  proxies: 4
  ref:
    kind: ""
    name: ""
  total: 4000
