apiVersion: batch/v1
kind: CronJob
metadata: {name: report, namespace: shop}
spec:
  schedule: "0 3 * * *"
  jobTemplate:
    spec:
      template: {metadata: {labels: {app: report}}, spec: {restartPolicy: Never, containers: [{name: app, image: "example/report:1"}]}}
