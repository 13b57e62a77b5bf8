apiVersion: networking.istio.io/v1 # want: VirtualService shop/a: unknown kind VirtualServce.networking.istio.io. Did you mean VirtualService?
kind: VirtualServce
metadata: {name: a, namespace: shop}
---
apiVersion: v1
kind: List
items:
- apiVersion: networking.istio.io/v1 # want: DestinationRule default/b: unknown kind destinationrule.networking.istio.io. Did you mean DestinationRule?
  kind: destinationrule
  metadata: {name: b}
- {"apiVersion": "apps/v1", "kind": "Deploymnet", "metadata": {"name": "c"}} # want: Deployment default/c: unknown kind Deploymnet.apps. Did you mean Deployment?
---
apiVersion: security.istio.io/v1 # want: ServiceRole shop/d: unknown kind ServiceRole.security.istio.io
kind: ServiceRole
metadata: {name: d, namespace: shop}
---
apiVersion: gateway.networking.k8s.io/v1 # want: TCPRoute shop/e: unknown kind TPCRoute.gateway.networking.k8s.io. Did you mean TCPRoute?
kind: TPCRoute
metadata: {name: e, namespace: shop}
---
apiVersion: networking.istoi.io/v1 # want: Sidecar shop/f: unknown API group networking.istoi.io. Did you mean networking.istio.io?
kind: Sidecar
metadata: {name: f, namespace: shop}
# These may well exist.
---
apiVersion: gateway.networking.k8s.io/v1alpha2
kind: ReferencePolicy
metadata: {name: g, namespace: shop}
---
apiVersion: gateway.networking.x-k8s.io/v1alpha1
kind: XMesh
metadata: {name: h, namespace: shop}
---
apiVersion: v1
kind: Secret
metadata: {name: i, namespace: shop}
---
apiVersion: install.istio.io/v1alpha1
kind: IstioOperator
metadata: {name: j, namespace: shop}
---
apiVersion: gateway.solo.io/v1
kind: VirtualServices
metadata: {name: k, namespace: shop}
