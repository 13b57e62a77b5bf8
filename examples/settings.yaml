default-environment: prod
environments:
  prod:
    filename: [shop]
    traffic: [traffic.csv]
