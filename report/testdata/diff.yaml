apiVersion: mesh-audit/v1alpha1
audiences:
- groups:
  - d1
  - d2
  id: a1
  proxies: 3
- groups:
  - d1
  id: a2
  proxies: 2
base:
  label: main/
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
calls:
- after:
    flag: NC
    judged: true
    share: 1
    status: 503
    text: 503 NC
    works: false
  alike: 2
  before:
    judged: true
    share: 1
    text: "answered by evil\e[31m\n<script>|‮\t"
    works: true
  call:
    headers:
      ? "evil\e[31m\n<script>|‮\t"
      : "evil\e[31m\n<script>|‮\t"
    host: "evil\e[31m\n<script>|‮\t"
    method: GET
    path: "/evil\e[31m\n<script>|‮\t"
    port: 80
    protocol: http
  callers: 3
  causes:
  - i1
  - i2
  fate: fails
  from:
    kind: sidecar
    name: cart-0
    namespace: shop
- after:
    judged: true
    share: 1
    text: connection closed
    works: false
  alike: 0
  before:
    judged: true
    share: 1
    text: answered
    works: true
  call:
    host: db
    port: 5432
    protocol: tcp
  callers: 0
  fate: uncalled
  from:
    kind: pod
    name: ""
    namespace: ""
- after:
    judged: true
    share: 1
    text: answered by cart:80
    works: true
  alike: 0
  before:
    flag: NR
    judged: true
    share: 1
    status: 404
    text: 404 NR
    works: false
  call:
    host: shop.example
    method: GET
    path: /
    port: 443
    protocol: https
  callers: 1
  causes:
  - i3
  fate: works
  from:
    kind: router
    name: gw-0
    namespace: edge
changes:
- audience: a1
  before:
  - rule: "shop/evil\e[31m\n<script>|‮\t"
    type: EDS
  inputs:
  - i1
  kind: lost
  leastBytes: -900
  measured: true
  mostBytes: -900
  resource: outbound|80|v1|cart.shop.svc.cluster.local
  service: cart.shop.svc.cluster.local
  type: cds
- audience: a1
  before:
  - endpoints: 2
  inputs:
  - i1
  kind: lost
  leastBytes: -90
  measured: true
  mostBytes: -90
  resource: outbound|80|v1|cart.shop.svc.cluster.local
  service: cart.shop.svc.cluster.local
  type: eds
- audience: a2
  before:
  - domains:
    - "evil\e[31m\n<script>|‮\t"
    name: "evil\e[31m\n<script>|‮\t:80"
    to:
    - outbound|80|v1|cart.shop.svc.cluster.local
  inputs:
  - i1
  - i2
  kind: lost
  leastBytes: -50
  measured: true
  mostBytes: -50
  part: "evil\e[31m\n<script>|‮\t:80"
  resource: "80"
  type: rds
- after:
  - name: "evil\e[31m\n<script>|‮\t:80"
    to:
    - "evil\e[31m\n<script>|‮\t"
  audience: a2
  before:
  - name: "evil\e[31m\n<script>|‮\t:80"
    to:
    - a
  fields:
  - to
  inputs:
  - i1
  kind: changed
  leastBytes: 0
  measured: true
  mostBytes: 0
  part: "evil\e[31m\n<script>|‮\t:80"
  resource: "81"
  type: rds
- audience: a1
  before:
  - type: EDS
  inputs:
  - i2
  kind: lost
  leastBytes: 0
  measured: true
  mostBytes: 0
  resource: outbound|81||unused
  type: cds
- audience: a1
  before:
  - type: EDS
  inputs:
  - i2
  kind: lost
  leastBytes: 0
  measured: true
  mostBytes: 0
  resource: outbound|82||served
  type: cds
- after:
  - match: "sni:evil\e[31m\n<script>|‮\t"
    to:
    - cluster outbound|80|v1|cart.shop.svc.cluster.local
  audience: a2
  inputs:
  - i2
  kind: gained
  leastBytes: 10
  measured: true
  mostBytes: 20
  part: "sni:evil\e[31m\n<script>|‮\t"
  resource: 0.0.0.0_443
  type: lds
- after:
  - match: ""
  audience: a2
  before:
  - match: ""
  inputs:
  - i3
  kind: moved
  leastBytes: 0
  measured: true
  mostBytes: 0
  resource: 0.0.0.0_9000
  to: 240.0.0.10_9000
  type: lds
- after:
  - rule: "shop/evil\e[31m\n<script>|‮\t"
    type: STRICT_DNS
  audience: a2
  before:
  - rule: ""
    type: EDS
  fields:
  - type
  - rule
  inputs:
  - i1
  kind: changed
  leastBytes: 0
  measured: true
  mostBytes: 0
  resource: outbound|80||x
  type: cds
- after:
  - endpoints: 5
  audience: a2
  before:
  - endpoints: 2
  fields:
  - endpoints
  inputs:
  - i1
  kind: resized
  leastBytes: 90
  measured: true
  mostBytes: 90
  resource: outbound|80||x
  type: eds
findings:
  fixed:
  - message: no proxy has a route of it
    name: ""
    object:
      kind: VirtualService
      name: old
      namespace: shop
    proxies: 0
    rule: MA2001
    severity: warning
  known:
  - message: routes lead to subset v2
    name: subset-empty
    object:
      kind: VirtualService
      name: cart
      namespace: shop
      source:
        file: head,a:b%.yaml
        line: 9
    proxies: 0
    rule: MA1006
    severity: warning
  new:
  - examples:
    - "shop/evil\e[31m\n<script>|‮\t"
    field: spec.http[0]
    fix:
    - field: spec.http[0]
      object:
        kind: VirtualService
        name: cart
        namespace: shop
      text: to spec.http[0]
      yaml: "host: evil\e[31m\n<script>|‮\t"
    message: "routes lead to evil\e[31m\n<script>|‮\t"
    name: route-to-unknown-destination
    object:
      kind: VirtualService
      name: "evil\e[31m\n<script>|‮\t"
      namespace: shop
      source:
        file: head,a:b%.yaml
        line: 9
    proxies: 3
    rule: MA1003
    severity: error
    symptom: 503 NC
  rules:
  - id: MA1003
    name: route-to-unknown-destination
    severity: ""
    title: A route leads to a destination that nobody knows
  - id: MA1006
    name: subset-empty
    severity: ""
    title: A subset has no endpoints
gaps:
- all: true
  kind: unmodelled
  object:
    kind: EnvoyFilter
    name: "evil\e[31m\n<script>|‮\t"
    namespace: shop
    source:
      file: head,a:b%.yaml
      line: 2
  text: a patch
- kind: assumed
  text: 3 Pods from the templates of 2 workloads
gone:
- bytes:
    cds: 0
    eds: 0
    lds: 0
    rds: 0
    total: 1000
  inputs:
  - i5
  - i6
  kind: sidecar
  left: 2
  namespace: shop
  proxies:
  - old-0
  workload: "deployment/evil\e[31m\n<script>|‮\t"
- bytes:
    cds: 0
    eds: 0
    lds: 0
    rds: 0
    total: 2000
  inputs:
  - i4
  kind: router
  left: 0
  namespace: edge
  proxies:
  - "evil\e[31m\n<script>|‮\t"
groups:
- baseBytes:
    cds: 0
    eds: 0
    lds: 0
    rds: 0
    total: 0
  baseScope: default scope
  headBytes:
    cds: 0
    eds: 0
    lds: 0
    rds: 0
    total: 0
  headScope: default scope
  id: d1
  kind: sidecar
  namespace: shop
  proxies:
  - cart-0
  - cart-1
  workload: "deployment/evil\e[31m\n<script>|‮\t"
- baseBytes:
    cds: 0
    eds: 0
    lds: 0
    rds: 0
    total: 0
  baseScope: gateways of edge
  headBytes:
    cds: 0
    eds: 0
    lds: 0
    rds: 0
    total: 0
  headScope: gateways of edge
  id: d2
  kind: router
  namespace: edge
  proxies:
  - gw-0
head:
  label: branch/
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
inputs:
- base:
    kind: DestinationRule
    name: "evil\e[31m\n<script>|‮\t"
    namespace: shop
    source:
      file: head,a:b%.yaml
      line: 3
  change: changed
  changes: 4
  fields:
  - after: "evil\e[31m\n<script>|‮\t"
    path: "metadata.labels[evil\e[31m\n<script>|‮\t]"
  - after: DISABLE
    before: ISTIO_MUTUAL
    path: spec.trafficPolicy.tls.mode
  - before: '{"name":"vvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvv"}'
    path: spec.subsets[1]
  - after: b
    before: a
    path: spec.host
  head:
    kind: DestinationRule
    name: "evil\e[31m\n<script>|‮\t"
    namespace: shop
    source:
      file: head,a:b%.yaml
      line: 4
  id: i1
  kind: object
  proxies: 3
- base:
    kind: VirtualService
    name: cart
    namespace: shop
    source:
      file: head,a:b%.yaml
      line: 9
  change: removed
  changes: 2
  id: i2
  kind: object
  proxies: 2
- change: changed
  changes: 1
  id: i3
  kind: istiodFlags
  proxies: 1
  text: 'PILOT_X: unset -> true'
- change: added
  changes: 0
  head:
    kind: Gateway
    name: unseen
    namespace: shop
    source:
      file: head,a:b%.yaml
      line: 30
  id: i4
  kind: object
  proxies: 0
- base:
    kind: Pod
    name: old-0
    namespace: shop
    source:
      file: head,a:b%.yaml
  change: removed
  changes: 0
  id: i5
  kind: object
  proxies: 0
- base:
    kind: Pod
    name: old-1
    namespace: shop
    source:
      file: head,a:b%.yaml
  change: removed
  changes: 0
  id: i6
  kind: object
  proxies: 0
kind: DiffReport
new:
- bytes:
    cds: 0
    eds: 0
    lds: 0
    rds: 0
    total: 3000
  kind: sidecar
  left: 0
  namespace: shop
  proxies:
  - new-0
  workload: deployment/new
order:
  hazards:
  - first: i2
    text: "503 NC for callers of evil\e[31m\n<script>|‮\t"
    then: i1
  steps:
  - do: delete
    input: i2
  - do: apply
    input: i1
push:
  bytes: 12345
  inputs:
  - any: 3
    bytes: 12345
    input: i1
    proxies:
      cds: 0
      eds: 0
      lds: 3
      rds: 3
    text: to sidecars
  later:
  - base: 3
    bytes: 90
    head: 1
    namespace: shop
    service: "evil\e[31m\n<script>|‮\t"
  proxies: 3
summary:
  added: 1
  altered: 1
  changed: 3
  emptied: 1
  gained: 1
  istiod:
    base: 91000
    head: 90000
  leastGrowth:
    base: 1000
    head: 800
  lose: 0
  loseUnused: 0
  lost: 4
  mostGrowth:
    base: 1000
    head: 1000
  moved: 1
  proxies: 5
  removed: 2
  resized: 1
