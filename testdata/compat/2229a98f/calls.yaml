calls:
  - from: shop/cart
    call: http://cart.shop/
    headers:
      X-Routing-Key: REDAC~0ud9
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
  - from: shop/cart
    call: http://cart.shop/
    headers:
      X-Cdn-Origin: PLANTED-old-phrase
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
  - from: shop/cart
    call: http://cart.shop/hooks/PLANTED-old-x4Zt9Lw2Vb8N
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
  - from: shop/cart
    call: http://cart.shop/hooks/PLANTED-old-x4Zt9Lw2Vb8N
    headers:
      X-Routing-Key: REDAC~0ud9
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
  - from: shop/cart
    call: http://cart.shop/hooks/PLANTED-old-x4Zt9Lw2Vb8N
    headers:
      X-Cdn-Origin: PLANTED-old-phrase
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
  - from: shop/cart
    call: http://cart.shop/in/PLANTED-old-c5Kd3Hs6Jf1R
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
  - from: shop/cart
    call: http://cart.shop/in/PLANTED-old-c5Kd3Hs6Jf1R
    headers:
      X-Routing-Key: REDAC~0ud9
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
  - from: shop/cart
    call: http://cart.shop/in/PLANTED-old-c5Kd3Hs6Jf1R
    headers:
      X-Cdn-Origin: PLANTED-old-phrase
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
  - from: shop/web
    call: http://cart.shop/
    headers:
      X-Routing-Key: REDAC~0ud9
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
  - from: shop/web
    call: http://cart.shop/
    headers:
      X-Cdn-Origin: PLANTED-old-phrase
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
  - from: shop/web
    call: http://cart.shop/hooks/PLANTED-old-x4Zt9Lw2Vb8N
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
  - from: shop/web
    call: http://cart.shop/hooks/PLANTED-old-x4Zt9Lw2Vb8N
    headers:
      X-Routing-Key: REDAC~0ud9
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
  - from: shop/web
    call: http://cart.shop/hooks/PLANTED-old-x4Zt9Lw2Vb8N
    headers:
      X-Cdn-Origin: PLANTED-old-phrase
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
  - from: shop/web
    call: http://cart.shop/in/PLANTED-old-c5Kd3Hs6Jf1R
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
  - from: shop/web
    call: http://cart.shop/in/PLANTED-old-c5Kd3Hs6Jf1R
    headers:
      X-Routing-Key: REDAC~0ud9
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
  - from: shop/web
    call: http://cart.shop/in/PLANTED-old-c5Kd3Hs6Jf1R
    headers:
      X-Cdn-Origin: PLANTED-old-phrase
    expect:
      answeredBy: [cart.shop.svc.cluster.local]
