package credential_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
)

func toJSON(t *testing.T, text string) []byte {
	t.Helper()
	out, err := yaml.YAMLToJSON([]byte(text))
	if err != nil {
		t.Fatal(text, err)
	}
	return out
}

const claims = "eyJhbGciOiJIUzI1NiJ9.eyJpc3MiOiJhIn0."

func TestCredentialsAreMasked(t *testing.T) {
	for _, spec := range []string{
		`set: {Authorization: Bearer HIDE-me}`,
		`set: {x-forwarded: Bearer HIDE-me1}`,
		`set: {x-secret-header: HIDEme}`,
		`set: {x-vendor: sk_live_HIDEabcdefghijk}`,
		`set: {x-auth: HIDE-me-1}`,
		`set: {cookie: "theme=dark; JSESSIONID=HIDEme"}`,
		`set: {authorization: "Bearer ` + claims + `HIDE-signature-of-the-token"}`,
		`headers: {x-api-key: {regex: "^(HIDE-one|HIDE-two)[0-9]{2}$"}}`,
		`when: [{key: "request.headers[X-Api-Key]", notValues: ["*HIDE-me", "HIDE-too*"]}]`,
		`url: "oci://HIDE-token-1@registry.example/a@sha256:abc"`,
		`url: "https://a:HIDE@me%21now@files.example/a?X-Amz-Signature=HIDE0123"`,
		`url: "ci:HIDE-me@registry.example:5000/a"`,
		`url: "https://ci:HIDEme/HIDEtoo@files.example/a"`,
		`pluginConfig: {auth: {clients: [{name: a, pass: HIDE-me-1}]}}`,
		`pluginConfig: {api_keys: {HIDE9f8e7d6c5b4a3210: alice}}`,
		`pluginConfig: {db: "app:HIDEme@tcp(db:3306)/app"}`,
		`configuration: {value: "{\"password\": \"HIDEme\", \"keys\": [\"HIDE-me-1\"]}"}`,
		`configuration: {value: "mode: strict\npassword: HIDEme\n"}`,
		`credentials: [{key: HIDEme, client: a}]`,
		`users: {inline_string: "alice:{SHA}HIDEBhgMGBNOBHBKWFFBj4dGyQQ="}`,
		`private_key: {inline_string: "-----BEGIN PRIVATE KEY-----\nHIDEme\nHIDEtoo\n-----END PRIVATE KEY-----\n"}`,
		`header: {name: x-token, string_match: {safe_regex: {regex: HIDE-me.*}}}`,
		`inline_code: "function f(h) return h:get('x-key') == 'HIDE-me-1' or 'HIDE9f8e7d6c5b4a3210' end"`,
		`queryParams: {key: {exact: HIDE-me-1}}`,
		`set: {x-debug-pass: hideme, x-key: hide-my-secret, x-team: 11111111112222222222abcdefabcdef}`,
		`pluginConfig: {hmac_key: hideme, headers: ["Authorization: Token HIDEme"]}`,
		`expression: "request.headers['x-token'].startsWith('HIDE-me-1') || request.headers['x-api-key'] in ['HIDEme', 'HIDEtoo']"`,
		`expression: "request.headers['x-api-key'] != 'HIDEme'"`,
		`set: {x-cdn-origin: HIDEx4Zt9Lw2Vb8Nc5Kd, x-next: "https://hooks.example/HIDEx4Zt9Lw2Vb8Nc5Ke"}`,
		`set: {x-user: HIDEJsHAIAMOLtCtiGCLiJXkqOaBVQK}`,
		`when: [{key: "request.headers[x-source]", values: [HIDE42, hide-me-now, "hide horse battery", 11111111-e89b-12d3-a456-426614174000]}]`,
		`{action: DENY, rules: [{when: [{key: "request.headers[x-gate]", notValues: [Hide-Me-42]}]}]}`,
		`rules: {policies: {p: {principals: [{header: {name: x-from, string_match: {exact: Hide-Me-42}}}]}}}`,
		`match: {headers: {x-auth: {exact: HIDE-me-1}, x-id: {exact: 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}, cookie: {exact: sid=HIDE-me-1}}}`,
		`match: [{uri: {regex: "^/in/HIDEx4Zt9Lw2Vb8Nc5Kd/.*"}}, {uri: {prefix: /webhook/11111111-e89b-12d3-a456-426614174000}}]`,
		`set: {x-tenant-key: 1111c7e2b8d4f9a1c7e4f9a1c7e2b8d4}`,
		`when: [{key: "request.headers[referer]", values: [Hide-Me-42]}, {key: "request.headers[x-gate]", values: ['{"k":"HIDE42"}']}]`,
		`extensionProviders: [{opentelemetry: {http: {headers: [{name: x-dsn, value: "https://in.example/1111c7e2b8d4f9a1c7e4f9a1c7e2b8d4"}]}}}]`,
		`extensionProviders: [{zipkin: {path: /v1/1111c7e2b8d4f9a1c7e4f9a1c7e2b8d4/spans}}]`,
		`customTags: {api_key: {environment: {name: UPSTREAM, defaultValue: HIDE42}}, token: {header: {name: x-a, defaultValue: HIDE43}}}`,
		`match: {headers: {x-admin-key: {exact: 1111c7e2b8d4}, x-acme-key: {exact: 11111111-e89b-12d3-a456-426614174000}}}`,
		`match: {headers: {x-waf-bypass: {exact: 1111c7e2b8d4f9a1c7e4f9a1c7e2b8d4}, cookie: {regex: ".*debug_key=Hide-Me-42.*"}}}`,
		`extensionProviders: [{opentelemetry: {http: {headers: [{name: x-team, value: hideme}, {name: x-org-id, value: hide.me.now}]}}}]`,
		`extensionProviders: [{opentelemetry: {grpc: {initialMetadata: [{name: team, value: "hide.me:123456"}]}}}]`,
		`set: {set-cookie: "gate=Hide-Me-42; Path=/", cookie: "a=hide-horse-battery-staple; preview=hide horse battery"}`,
		`match: {headers: {x-custom-header: {exact: 11111111-e89b-12d3-a456-426614174000}, x-cdn-origin: {prefix: 1111c7e2b8d4f9a1c7e4f9a1}}}`,
		`match: {headers: {user-agent: {exact: 11111111-e89b-12d3-a456-426614174000}, x-user-gate: {exact: 1111C7E2B8D4F9A1C7E4F9A1}}}`,
		`match: {headers: {cookie: {regex: ".*edge=(11111111-e89b-12d3-a456-426614174000).*"}}}`,
		`match: {queryParams: {id: {exact: 11111111-e89b-12d3-a456-426614174000}}, withoutHeaders: {x-a: {exact: 1111c7e2b8d4f9a1c7e4}}}`,
		`matches: [{headers: [{name: X-Azure-FDID, value: 11111111-e89b-12d3-a456-426614174000}]}]`,
		`set: {x-cdn-origin: 1111c7e2b8d4f9a1c7e4f9a1c7e2b8d4, cookie: client_id=11111111-e89b-12d3-a456-426614174000}`,
		`add: [{name: x-edge-id, value: 11111111-e89b-12d3-a456-426614174000}]`,
		`paths: [/in/HIDExqZtrLwKVbnNcGKd]`,
		`paths: ["*/HIDEx4Zt9Lw2Vb8Nc5Kd", "/a/{*}/HIDEx4Zt9Lw2Vb8Nc5Ke.json"]`,
		`uriRegexRewrite: {match: "^/HIDEx4Zt9Lw2Vb8Nc5Kd/(.*)", rewrite: '/\1/HIDEx4Zt9Lw2Vb8Nc5Ke'}`,
	} {
		var m credential.Masker
		text := toJSON(t, spec)
		masked := m.JSON(text)
		if masked == nil || regexp.MustCompile(`(?i)hide|1111`).Match(masked) {
			t.Errorf("%s became %s", text, masked)
		}
		if again := new(credential.Masker).JSON(masked); again != nil {
			t.Errorf("%s is masked again as %s", masked, again)
		}
		if revealed := m.Known().RevealJSON(masked); string(revealed) != string(text) {
			t.Errorf("%s comes back as %s", text, revealed)
		}
	}
}

func TestOtherValuesStay(t *testing.T) {
	for _, spec := range []string{
		`set: {x-tier: standard-old, host: 4f9a1c7e2b8d4f9a1c7e.example.com, x-tenant-id: 123e4567-e89b-12d3-a456-426614174000}`,
		`set: {authorization: "Bearer %REQ(x-token)%", x-token: "${TOKEN_OF_CART}", www-authenticate: 'Basic realm="shop"'}`,
		`headers: {cookie: {regex: "^(.*?;)?(user=jason|canary=always)(;.*)?$"}, authorization: {prefix: "Bearer "}}`,
		`when: [{key: "request.auth.claims[token_use]", values: [access]}, {key: source.principal, values: [a/ns/b/sa/4f9a1c7e2b8d4f9a]}]`,
		`set: {x-auth-fingerprint: "%DOWNSTREAM_PEER_FINGERPRINT_256%", x-signature: "%TLS_JA3_FINGERPRINT%"}`,
		`expression: "request.headers['x-token'] in ['a'] || cluster_name == 'PassthroughCluster'"`,
		`match: {headers: {X-Scope-OrgID: {exact: 123e4567-e89b-12d3-a456-426614174000}, x-git-sha: {exact: 4f9a1c7e2b8d4f9a1c7e}}}`,
		`match: {queryParams: {userid: {exact: 4f9a1c7e2b8d4f9a1c7e}}, headers: {cookie: {exact: experiment=4f9a1c7e2b8d4f9a1c7e}}}`,
		`pluginConfig: {client_id: 123e4567-e89b-12d3-a456-426614174000}`,
		`selector: {matchLabels: {token: service1}}`,
		`match: {headers: {x-tenant-key: {exact: 123e4567-e89b-12d3-a456-426614174000}, x-lane-key: {exact: preview-42}}}`,
		`match: {headers: {x-internal-routing-key: {exact: preview-42}, x-auth-org: {exact: 123e4567-e89b-12d3-a456-426614174000}}}`,
		`set: {cookie: "canary=true; group=variant-b2; experiment=checkout-v2-blue; theme=high-contrast; lang=en-US"}`,
		`extensionProviders: [{opentelemetry: {http: {headers: [{name: content-type, value: application/x-protobuf}]}}}]`,
		`match: {headers: {x-shard-key: {exact: eu-west-1a}, x-org: {exact: org_123e4567-e89b-12d3-a456-426614174000}}}`,
		`match: {headers: {x-build: {exact: 4f9a1c7e2b8d4f9a1c7e4f9a1c7e2b8d4f9a1c7e}, cookie: {regex: ".*(ab=variant-b2).*"}}}`,
		`match: {headers: {baggage: {regex: ".*sd-routing-key=dx7k2m9.*"}}, uri: {prefix: /tenants/123e4567-e89b-12d3-a456-426614174000/}}`,
		`paths: [/hooks/orders-v2, /assets/app.4f9a1c7e2b8d4f9a1c7e.js, /shop.v2.Keys/GetAPIKeyByUserID]`,
		`paths: ["*/GetAPIKeyByUserID", /api/getUserByIdAndOrgId, /api/ListAPIKeysForOAuthApp]`,
		`when: [{key: "request.headers[x-from]", values: ["*.example.com", "192.168.*", "*@example.com", jo@example.com]}]`,
		`when: [{key: "request.headers[referer]", values: ["https://shop.example.com/cart-v2/*"]}]`,
		`set: {x-routing-key: preview-42, set-cookie: "ab=variant-b2; Max-Age=86400000; Path=/checkout-v2; SameSite=Lax; HttpOnly"}`,
		`when: [{key: "request.headers[x-app]", values: [storefront, mobile-app, INTERNAL, 10.12.13.14], notValues: [tenant-42]}]`,
		`when: [{key: "request.headers[user-agent]", values: [kube-probe/1.29]}, {key: "request.auth.claims[groups]", values: [team-42-admins]}]`,
		`{action: DENY, rules: [{when: [{key: "request.headers[x-org]", values: [tenant-42]}]}]}`,
		`set: {content-security-policy: "script-src 'sha256-B2yPHKaXnvFWtRChIbabYmUBFZdVfKKXHbWtWidDVF8='"}`,
		`jwtRules: [{issuer: "https://login.example/oauth2/aus1a2b3c4d5e6f7g8h9"}]`,
		`jwtRules: [{jwksUri: "http://keys.auth:8080/a@b", fromHeaders: [{name: x-token, prefix: "Internal "}], fromCookies: [session_v2]}]`,
		`jwks: '{"keys":[{"kty":"RSA","kid":"4f9a1c7e2b8d4f9a1c7e","n":"4f9a1c7e2b8d4f9a1c7e","e":"AQAB"}]}'`,
		`{url: "http://files:8080?owner=a@example.com", imagePullSecret: registry-login}`,
		`url: "registry.example:5000/plugins/audit@sha256:4f9a1c7e2b8d4f9a1c7e"`,
		`url: "plugins/audit:release-1@sha256:4f9a1c7e2b8d4f9a1c7e"`,
		`token_bucket: {max_tokens: "1000000", tokens_per_fill: 10, fill_interval: 0.001s}`,
		`{token_endpoint: {cluster: oauth-server}, token_secret: {name: oauth-token}, descriptor_key: client_ip4}`,
		`authorization_request: {allowed_headers: {patterns: [{exact: x-user-name}]}}`,
		`pluginConfig: {auth: "outbound|8080||auth.shop.svc.cluster.local", token: auth.shop.svc.cluster.local, token_header: x-token}`,
		`inline_code: "function f(h) local token = h:headers():get('x-token'); h:headers():remove('authorization') end"`,
	} {
		if masked := new(credential.Masker).JSON(toJSON(t, spec)); masked != nil {
			t.Errorf("%s became %s", spec, masked)
		}
	}
}

func TestRequiredLabelsStayInMatches(t *testing.T) {
	for _, label := range []string{"tenant-42", "prod-eu-west", "2024-01-01"} {
		var policy credential.Masker
		policy.JSON(toJSON(t, fmt.Sprintf(`when: [{key: "request.headers[x-tenant]", values: [%q]}]`, label)))
		m := credential.Masker{Granted: policy.Known()}
		masked := m.JSON(toJSON(t, fmt.Sprintf(`match: {headers: {x-tenant: {exact: %q}}}`, label)))
		if masked != nil {
			t.Errorf("%s became %s", label, masked)
		}
	}
}

func TestRequiredValuesAreMaskedInRoutes(t *testing.T) {
	const values = `Hide-Me-42, "hide horse battery", 11111111-e89b-12d3-a456-426614174000, 1111c7e2b8d4f9a1c7e4f9a1c7e2b8d4`
	var policy credential.Masker
	policy.JSON(toJSON(t, `when: [{key: "request.headers[x-gate]", values: [`+values+`]}]`))
	policy.JSON(toJSON(t, `when: [{key: "request.headers[x-token]", values: [canary]}]`))
	for value := range strings.SplitSeq(values, ", ") {
		for _, kind := range []string{"exact", "prefix", "regex"} {
			m := credential.Masker{Granted: policy.Known()}
			masked := m.JSON(toJSON(t, fmt.Sprintf(`match: {headers: {x-gate: {%s: %s}, x-version: {exact: canary}}}`, kind, value)))
			if regexp.MustCompile(`(?i)hide|1111`).Match(masked) || !strings.Contains(string(masked), "canary") {
				t.Errorf("%s %s became %s", kind, value, masked)
			}
		}
	}
}

func TestEncodedSizesStay(t *testing.T) {
	var masked struct{ URL, Secret any }
	const address, key = "https://ci:HIDE!me(now)@files.example/a", "\xff\xfeHIDE-me"
	spec := fmt.Sprintf(`{url: %q, secret: {inline_bytes: %s}}`, address, base64.StdEncoding.EncodeToString([]byte(key)))
	if err := json.Unmarshal(new(credential.Masker).JSON(toJSON(t, spec)), &masked); err != nil {
		t.Fatal(err)
	}
	before, _ := url.Parse(address)
	after, err := url.Parse(fmt.Sprint(masked.URL))
	if err != nil || len(after.String()) != len(before.String()) || strings.Contains(after.String(), "HIDE") {
		t.Errorf("%s became %s: %v", before, after, err)
	}
	secret, _ := masked.Secret.(map[string]any)
	decoded, err := base64.StdEncoding.DecodeString(fmt.Sprint(secret["inline_bytes"]))
	if err != nil || len(decoded) != len(key) || !credential.HasMask(string(decoded)) {
		t.Errorf("the key became %q: %v", decoded, err)
	}
}

// The expected results come from package strings and regexp, on the unmasked texts.
func TestMaskedPatternsMatchAsBefore(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(list ...string) string { return list[random.IntN(len(list))] }
	newValue := func() string {
		return pick("", "Bearer ") + pick("sk_live_", "sk_test_") + pick("alpha1", "alpha2", "beta") + pick("", "-0123456789")
	}
	for range 2000 {
		value, other := newValue(), newValue()
		cut := 1 + random.IntN(len(other))
		p := []credential.Pattern{
			{Kind: credential.Exact, Text: other}, {Kind: credential.Prefix, Text: other[:cut]}, {Kind: credential.Suffix, Text: other[cut-1:]},
			{Kind: credential.Contains, Text: other[cut/2 : cut]},
			{Kind: credential.Regex, Text: pick(other[:cut]+".*", other[:cut]+`[a-z0-9_]+`, "(?i)"+other, other+"?|"+newValue(), `\w+`)},
		}[random.IntN(5)]
		if p.Kind != credential.Regex && random.IntN(2) == 0 {
			p.Text, p.IgnoresCase = pick(p.Text, strings.ToUpper(p.Text)), true
		}
		want := p.MatchesLiterally(value)
		field := []string{"exact", "prefix", "suffix", "contains", "regex"}[p.Kind]
		spec := toJSON(t, fmt.Sprintf(`{headers: {x-token: {%s: %q}}, set: {x-token: %q}}`, field, p.Text, value))
		var m credential.Masker
		var masked struct {
			Headers map[string]map[string]string
			Set     map[string]string
		}
		spec = m.JSON(spec)
		if err := json.Unmarshal(spec, &masked); err != nil {
			t.Fatal(err)
		}
		pattern := credential.Pattern{Kind: p.Kind, Text: masked.Headers["x-token"][field], IgnoresCase: p.IgnoresCase}
		stored := m.Known().MatchesIn([][]byte{spec}).Known()
		for name, known := range map[string]*credential.Known{"manifests": m.Known(), "a snapshot": stored, "nothing": nil} {
			for _, sent := range []string{value, masked.Set["x-token"]} {
				got, isKnown := known.Match(pattern, sent)
				lacksOtherCase := p.IgnoresCase && (name == "nothing" || name == "a snapshot" && sent == value)
				mayBeUnknown := name == "nothing" && sent != value || lacksOtherCase
				if isKnown && got != want || !isKnown && !mayBeUnknown {
					t.Fatalf("with %s, %v as %v matches %q as %q: %t, known: %t", name, p, pattern, value, sent, got, isKnown)
				}
			}
		}
	}
}

func TestStandIns(t *testing.T) {
	for path, isPrivate := range map[string]bool{
		"/users/jo.doe@example.com": true, "/users/jo%40example.com": true, "/a/9f8e7d6c5b4a3210": true, "/reset/482913": true,
		"/a/123e4567-e89b-12d3-a456-426614174000": true, "/cart;jsessionid=ABCDEF": true, "/a/" + claims + "abc": true,
		"/api/v1alpha1": false, "/shop.v2.Cart/GetUserProfileV2Request": false, "/orders/42": false, "/token/refresh": false,
		"/oauth2/authorize": false,
	} {
		segments := strings.Split(path, "/")
		if standIns := credential.StandIns(segments, len(segments)-1); (standIns != nil) != isPrivate {
			t.Errorf("%s has the stand-ins %q", path, standIns)
		}
	}
	const reported = "POST /users/REDACTED/orders"
	if got := credential.AsReported("POST /users/jo@example.com/orders", reported); got != reported {
		t.Error(got)
	}
}

// FuzzJSON checks that a value keeps its length, and that a regular expression stays valid.
func FuzzJSON(f *testing.F) {
	f.Add(`Bearer (abcdef|ghijkl+)\d{2}[]a-z]`)
	f.Add("https://a:passw0rd!@b/c?key=abcdef12 {\"token\": \"abcdef\"}")
	f.Fuzz(func(t *testing.T, value string) {
		type fields struct{ Regex, Exact string }
		spec, _ := json.Marshal(map[string]fields{"token": {value, value}})
		var before, after map[string]fields
		masked := new(credential.Masker).JSON(spec)
		if masked == nil {
			return
		}
		if json.Unmarshal(spec, &before) != nil || json.Unmarshal(masked, &after) != nil {
			t.Fatalf("%s became %s", spec, masked)
		}
		was, is := before["token"], after["token"]
		_, errBefore := regexp.Compile(was.Regex)
		_, errAfter := regexp.Compile(is.Regex)
		if len(was.Exact) != len(is.Exact) || len(was.Regex) != len(is.Regex) || errBefore == nil && errAfter != nil {
			t.Errorf("%q became %q", was, is)
		}
	})
}

func TestMeshConfiguration(t *testing.T) {
	const config = `defaultConfig: {proxyMetadata: {ISTIO_META_API_TOKEN: HIDEme, ISTIO_META_CLUSTER_ID: 4f9a1c7e2b8d4f9a1c7e}}
extensionProviders:
- envoyExtAuthzHttp:
    includeAdditionalHeadersInCheck:
      x-tier: standard
      Authorization: "Bearer HIDE-too"
    service: authz.auth.svc.cluster.local
    pathPrefix: /check/HIDEx4Zt9Lw2Vb8Nc5Kd
- opentelemetry: {http: {headers: [{name: x-team, value: HIDE42}]}}
`
	masked := new(credential.Masker).Variable("", config)
	if strings.Contains(masked, "HIDE") || len(masked) != len(config) || strings.Count(masked, "~") != 3 {
		t.Error(masked)
	}
}

func TestGeneratedKeysAreRecognized(t *testing.T) {
	const digits, small, capitals = "0123456789", "abcdefghijklmnopqrstuvwxyz", "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
	const trials, length, maxMissed = 1000, 32, 30
	random := rand.New(rand.NewPCG(5, 6))
	for _, alphabet := range []string{digits + "abcdef", small + capitals, digits + small + capitals, digits + small + capitals + "-_"} {
		missed := 0
		for range trials {
			key := make([]byte, length)
			for i := range key {
				key[i] = alphabet[random.IntN(len(alphabet))]
			}
			if new(credential.Masker).JSON(fmt.Appendf(nil, `{"set": {"x-partner": "%s"}}`, key)) == nil {
				missed++
			}
		}
		t.Log(alphabet, missed)
		if missed > maxMissed {
			t.Errorf("%d of %d keys of the characters %s are not masked", missed, trials, alphabet)
		}
	}
}
