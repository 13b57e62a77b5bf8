//go:build linux

package scenario

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"

	"github.com/mesh-audit/mesh-audit/conformance/internal/live"
)

func (g *generator) request() live.Request {
	r := live.Request{From: g.pick("shop/web", "shop/web", "shop/web", "shop/cron"), Headers: map[string]string{}}
	origin := "http://" + g.pick("front.example.org", "front.example.org", "front.example.org", "cart:8080", "stock:8080", "legacy:8080",
		"alias.example.org", "api.example.org")
	switch kind := g.IntN(100); {
	case kind < 55:
		r.From, r.Client, origin = "shop/outer", live.ClientAddress, g.pick("http", "https")+"://shop.example.com"
		if g.chance(4) {
			r.URL = "grpc://shop.example.com:80/shop.Cart/List"
			return r
		}
	case kind < 62:
		r.URL = "tcp://" + g.pick("cart", "stock", "legacy") + ":9000"
		return r
	case kind < 66:
		r.URL = "grpc://" + g.pick("cart", "stock", "legacy") + ":8081/shop.Cart/List"
		return r
	}
	r.URL = fmt.Sprint(origin, "/r", g.IntN(routeCount+1), g.pick("", "/", "/items", "/items"),
		g.maybe(20, "/../admin", "/..;/admin", "//a", "/a%2Fb", "/%61", `/a\b`, "/a|b", "?x=1"))
	if g.chance(35) {
		g.addToken(&r)
	}
	for range g.IntN(3) {
		g.addHeaders(&r)
	}
	return r
}

func (g *generator) addHeaders(r *live.Request) {
	set := func(pairs ...string) {
		for i := 0; i < len(pairs); i += 2 {
			r.Headers[pairs[i]] = pairs[i+1]
		}
	}
	switch g.IntN(12) {
	case 0, 1:
		set("x-group", g.pick("beta", "staff"))
	case 2:
		set("X-Group", "staff", "x-group", "beta")
	case 3:
		if r.Method == "" {
			set("connection", "Upgrade", "upgrade", "websocket")
		}
	case 4:
		set(g.pick("x-envoy-internal", "x-envoy-original-path", "x-envoy-retry-on", "keep-alive", "x-forwarded-client-cert"), "/r1")
	case 5:
		set("x-forwarded-for", g.pick("198.51.100.4", "198.51.100.4:4711", "192.0.2.5, 198.51.100.4"))
	case 6:
		set("x-forwarded-proto", "https")
	case 7:
		set("tenant_id", "red")
	case 8:
		if g.chance(30) {
			set("x-large", strings.Repeat("a", []int{8_000, 70_000}[g.IntN(2)]))
		}
	case 9:
		set("origin", g.pick("https://app.example.com", "https://other.example.com"))
	case 10:
		if r.Headers["upgrade"] == "" {
			r.Method = http.MethodOptions
			set("origin", "https://app.example.com", "access-control-request-method", http.MethodPut)
		}
	default:
		if r.Headers["upgrade"] == "" {
			r.Method = g.pick(http.MethodPost, http.MethodDelete)
		}
	}
}

func (g *generator) addToken(r *live.Request) {
	valid := `{"iss":"` + issuer + `","sub":"alice","group":"beta"}`
	token := sign(g.pick(valid, valid, valid, valid, `{"iss":"`+issuer+`","sub":"alice","exp":1600000000}`,
		`{"iss":"`+issuer+`","sub":42}`, `{"iss":"https://other.example.com","sub":"alice"}`))
	switch g.IntN(6) {
	case 0:
		if !strings.Contains(r.URL, "?") {
			r.URL += "?z=1&access_token=" + token + "&a=2"
		}
	case 1:
		r.Headers["Cookie"], r.Headers["cookie"] = "theme=dark", "session="+token
	case 2:
		r.Headers["authorization"], r.Headers["cookie"] = "Bearer "+sign(valid), "session="+token
	default:
		r.Headers["authorization"] = g.pick("Bearer ", "Bearer ", "Bearer ", "") + token
	}
}

func sign(claims string) string {
	encode := base64.RawURLEncoding.EncodeToString
	signed := encode([]byte(`{"alg":"HS256"}`)) + "." + encode([]byte(claims))
	mac := hmac.New(sha256.New, []byte(signingKey))
	mac.Write([]byte(signed))
	return signed + "." + encode(mac.Sum(nil))
}
