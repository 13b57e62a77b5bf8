package credential_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/yuin/gopher-lua/parse"

	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
)

// maskScript masks the body of a handler, and checks what must be true of every script.
func maskScript(t *testing.T, body string) (script, masked string) {
	t.Helper()
	spec, _ := json.Marshal(map[string]string{"inlineCode": "function envoy_on_request(h)\n" + body + "\nend\n"})
	var before, after struct{ InlineCode string }
	if err := json.Unmarshal(spec, &before); err != nil {
		t.Fatal(err)
	}
	after = before
	if edited := new(credential.Masker).JSON(spec); edited != nil {
		if err := json.Unmarshal(edited, &after); err != nil {
			t.Fatal(err)
		}
	}
	_, errBefore := parse.Parse(strings.NewReader(before.InlineCode), "")
	_, errAfter := parse.Parse(strings.NewReader(after.InlineCode), "")
	if len(before.InlineCode) != len(after.InlineCode) || errBefore == nil && errAfter != nil {
		t.Errorf("%s became %s: %v", before.InlineCode, after.InlineCode, errAfter)
	}
	return before.InlineCode, after.InlineCode
}

func TestScriptCredentialsAreMasked(t *testing.T) {
	for _, body := range []string{
		`local SECRET = [[HIDEme]]`,
		`local keys = { "HIDE-me-1", 'HIDE-me-2' }`,
		"local valid_tokens = {\n [\"HIDEme\"] = true,\n alice = 'HIDEtoo',\n}",
		`local API_KEY = os.getenv("API_KEY") or "HIDEme"`,
		`-- old password: HIDE-me-1`,
		`-- local secret = "HIDEme"`,
		"local k = h:headers():get('x-api-key')\nif k == nil or k ~= 'HIDEme' then return end",
		`if "HIDEme" == h:headers():get("x-token") then return end`,
		`h:headers():replace("authorization", "Bearer " .. "HIDE-me-1")`,
		"h:headers():add('x-api-key',\n 'HIDEme')",
		`set(h, {token = "HIDEme"}); header("x-token", "HIDEme")`,
		`h:httpCall("c", {[":path"] = "/a?apikey=HIDEme", ["authorization"] = "Basic HIDEme"}, "id=a&client_secret=HIDEme", 1)`,
		`h:httpCall("c", {}, "{\"password\":\"HIDEme\"}" .. '{"token": "HIDEme"}', 1)`,
		`local hook = "https://hooks.example/HIDE9f8e7d6c5b4a3210" .. "/b/HIDE9f8e7d6c5b4a3210" .. 'HIDE9f8e7d6c5b4a3210'`,
		`local owners = {["HIDE9f8e7d6c5b4a3210"] = "alice"}`,
	} {
		_, masked := maskScript(t, body)
		if strings.Contains(masked, "HIDE") {
			t.Errorf("%s became %s", body, masked)
		}
		spec, _ := json.Marshal(map[string]string{"inlineCode": masked})
		if again := new(credential.Masker).JSON(spec); again != nil {
			t.Errorf("%s is masked again as %s", masked, again)
		}
	}
}

func TestScriptCodeStays(t *testing.T) {
	for _, body := range []string{
		`h:logInfo("token: " .. auth_header .. " was rejected")`,
		`h:logWarn("missing authorization, " .. tostring(h))`,
		`h:logWarn("Authorization: missing") -- don't log the token: " .. it`,
		`send("client_secret=" .. client_secret .. "&api_key="..apikey_value)`,
		`for _, name in ipairs({"authorization", "x-api-key"}) do h:headers():remove(name) end`,
		`h:headers():add("X-Auth-Token", h:headers():get("X-B3-Token")); h:headers():add("X-Tier", "Premium2024")`,
		"local token = h:headers():get('authorization')\nlocal tier = 'Premium2024'",
		`local auth = {["Content-Type"] = "application/JSON", [":path"] = "/oauth2/token"}`,
		`if token == nil then h:respond({[":status"] = "401"}, "Unauthorized request") end`,
	} {
		if script, masked := maskScript(t, body); masked != script {
			t.Errorf("%s became %s", body, masked)
		}
	}
}

// FuzzScript checks that a script keeps its length, and stays valid.
func FuzzScript(f *testing.F) {
	f.Add(`local token = {"abcdef12", [[abcdef12]]} -- secret: abcdef12`)
	f.Add(`h:logInfo("token: " .. value .. 'https://a:passw0rd@b/?key=abc\"def12')`)
	f.Fuzz(func(t *testing.T, body string) { maskScript(t, body) })
}
