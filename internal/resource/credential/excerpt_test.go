package credential

import (
	"strings"
	"testing"
)

// The last line of each text is tested.
func TestIsInLine(t *testing.T) {
	for text, want := range map[string]bool{
		"    password = Harbor77x":                                true,
		"    db.password lighthouse":                              true,
		"  # the admin password is lighthouse":                    true,
		"  # send x-trial with q7Lw2Zr9TbX4nV8cKd1M":              true,
		"  # log in as admin / Harbor77x":                         true,
		"  # curl -u admin:lighthouse http://pay":                 true,
		"  # root:lighthouse@db.example:5432":                     true,
		"    mysql -uroot -plighthouse orders":                    true,
		"    <apiKey>harbor77x</apiKey>":                          true,
		"  - --password\n  - lighthouse":                          true,
		"  # - name: DB_PASSWORD\n  #   value: lighthouse":        true,
		"  token: |\n    harbor77x":                               true,
		"  # Clients of the token service, see TICKET-1234":       false,
		"  name: password-reset\n  namespace: identity":           false,
		"  app: auth\n  version: v1alpha3":                        false,
		"  - auth\n  - checkout":                                  false,
		"  - token-service\n  - checkout-v2":                      false,
		"  - shop/auth\n  - shop/cart-v2":                         false,
		"  - a1b2c3d4e5.execute-api.eu-west-1.amazonaws.com":      false,
		"  - cluster.local/ns/shop/sa/token":                      false,
		"  - key: request.auth.claims[iss]\n    values: [orders]": false,
		"  secretName: orders-tls":                                false,
		"apiVersion: security.istio.io/v1beta1":                   false,
	} {
		lines := strings.Split(text, "\n")
		if got := new(Masker).IsInLine(lines[:len(lines)-1], lines[len(lines)-1]); got != want {
			t.Errorf("%q: got %t, want %t", text, got, want)
		}
	}
}
