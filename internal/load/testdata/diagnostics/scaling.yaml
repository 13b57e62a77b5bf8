apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: endless}
spec: # want: HorizontalPodAutoscaler default/endless: spec.maxReplicas: must be at least 1
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
---
apiVersion: autoscaling/v1
kind: HorizontalPodAutoscaler
metadata: {name: backwards}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
  minReplicas: 5
  maxReplicas: 3 # want: HorizontalPodAutoscaler default/backwards: spec.maxReplicas: 3 is less than minReplicas, 5
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: aimless}
spec: # want: HorizontalPodAutoscaler default/aimless: spec.scaleTargetRef.name is missing
  maxReplicas: 3
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {name: backwards}
spec:
  scaleTargetRef: {name: web}
  minReplicaCount: 5
  maxReplicaCount: 3 # want: ScaledObject default/backwards: spec.maxReplicaCount: 3 is less than minReplicaCount, 5
  triggers: [{type: cpu, metadata: {value: "80"}}]
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {name: still}
spec: # want: ScaledObject default/still: spec.triggers is missing
  scaleTargetRef: {name: web}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: less}
spec:
  selector: {matchLabels: {app: less}}
  template:
    metadata: {labels: {app: less}}
    spec:
      containers:
      - name: app
        resources:
          limits:
            memory: -4Gi # want: Deployment default/less: spec.template.spec.containers[0].resources.limits.memory: -4Gi is negative
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: misspelt}
spec:
  selector: {matchLabels: {app: misspelt}}
  template:
    metadata: {labels: {app: misspelt}}
    spec:
      containers:
      - name: app
        resources:
          requests: {example.com/gpu: 1, hugepages-2Mi: 4Mi, ephemeral-storage: 1Gi}
          limits:
            memroy: 4Gi # want: Deployment default/misspelt: spec.template.spec.containers[0].resources.limits.memroy: unknown resource
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: both}
spec: {minAvailable: 1, maxUnavailable: 1} # want: PodDisruptionBudget default/both: spec: minAvailable and maxUnavailable are mutually exclusive
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: below}
spec: {minAvailable: -1} # want: PodDisruptionBudget default/below: spec.minAvailable: "-1" is neither
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: word}
spec: {maxUnavailable: one} # want: PodDisruptionBudget default/word: spec.maxUnavailable: "one" is neither
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: more}
spec: {minAvailable: 101%} # want: PodDisruptionBudget default/more: spec.minAvailable: "101%" is neither
