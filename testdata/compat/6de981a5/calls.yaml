calls:
  - from: shop/cart
    call: http://cart.shop/
    headers:
      X-Custom-Header: feedface-7c21-4b90-8e35-d41a6f08b2c7
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
  - from: shop/cart
    call: http://cart.shop/
    headers:
      X-Tenant-Id: 123e4567-e89b-12d3-a456-426614174000
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
  - from: shop/cart
    call: http://cart.shop/
    method: POST
    headers:
      X-Custom-Header: feedface-7c21-4b90-8e35-d41a6f08b2c7
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
  - from: shop/cart
    call: http://cart.shop/
    headers:
      X-Gate: REDACTED--zko59qrv
      X-Tenant-Id: 123e4567-e89b-12d3-a456-426614174000
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
  - from: shop/cart
    call: http://cart.shop/
    method: POST
    headers:
      X-Gate: REDACTED--zko59qrv
      X-Tenant-Id: 123e4567-e89b-12d3-a456-426614174000
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
  - from: shop/web
    call: http://cart.shop/
    headers:
      X-Custom-Header: feedface-7c21-4b90-8e35-d41a6f08b2c7
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
  - from: shop/web
    call: http://cart.shop/
    headers:
      X-Tenant-Id: 123e4567-e89b-12d3-a456-426614174000
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
  - from: shop/web
    call: http://cart.shop/
    method: POST
    headers:
      X-Custom-Header: feedface-7c21-4b90-8e35-d41a6f08b2c7
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
  - from: shop/web
    call: http://cart.shop/
    headers:
      X-Gate: REDACTED--zko59qrv
      X-Tenant-Id: 123e4567-e89b-12d3-a456-426614174000
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
  - from: shop/web
    call: http://cart.shop/
    method: POST
    headers:
      X-Gate: REDACTED--zko59qrv
      X-Tenant-Id: 123e4567-e89b-12d3-a456-426614174000
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
