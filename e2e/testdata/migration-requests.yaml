calls:
- {from: front/web, call: "http://cart.shop/", expect: {answeredBy: cart.shop/v1}}
- {from: front/web, call: "http://cart.shop/v2", expect: {answeredBy: cart.shop/v2}}
- {from: front/web, call: "http://cart.shop/", method: POST, expect: {status: 403}}
- {from: front/web, call: "http://legacy.shop/", expect: {answeredBy: legacy.shop}}
- {from: shop/cart-v1, call: "http://pay/", expect: {answeredBy: pay}}
- {from: shop/cart-v1, call: "http://pay/admin", expect: {status: 403}}
- {from: shop/pay, call: "http://cart/", expect: {refused: true}}
- {from: shop/legacy, call: "http://pay/", expect: {unreached: true}}
