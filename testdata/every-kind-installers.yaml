# The installers that every-kind.yaml omits, because they put its mesh in ambient mode.
{apiVersion: install.istio.io/v1alpha1, kind: IstioOperator, metadata: {name: canary, namespace: istio-system}, spec: {profile: minimal, revision: canary}}
---
{apiVersion: sailoperator.io/v1, kind: Istio, metadata: {name: default}, spec: {namespace: istio-system, profile: ambient}}
---
{apiVersion: sailoperator.io/v1, kind: IstioRevision, metadata: {name: old}, spec: {namespace: istio-system, version: v1.31.0, values: {revision: old}}}
---
{apiVersion: sailoperator.io/v1, kind: IstioRevisionTag, metadata: {name: stable}, spec: {targetRef: {kind: Istio, name: default}}}
---
{apiVersion: sailoperator.io/v1, kind: IstioCNI, metadata: {name: default}, spec: {namespace: istio-cni, profile: ambient}}
---
{apiVersion: sailoperator.io/v1, kind: ZTunnel, metadata: {name: default}, spec: {namespace: ztunnel}}
