calls:
  - from: shop/web
    call: http://web.shop/
    expect:
      answeredBy: [web.shop.svc.cluster.local]
