# No workload calls this host, so the Sidecars omit it.
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: unused, namespace: external}
spec: {hosts: [unused.example.com], resolution: DNS, ports: [{number: 443, name: tls, protocol: TLS}]}
