package sandbox

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"slices"
	"text/template"
	"time"
)

// DeterministicFunctions replaces the Sprig template functions that depend on time, randomness or map order,
// so that the same input always renders the same output. Use a new set for each rendering.
func DeterministicFunctions() template.FuncMap {
	random := rand.New(rand.NewPCG(1, 1))
	pick := func(alphabet string) func(int) string {
		return func(length int) string {
			out := make([]byte, length)
			for i := range out {
				out[i] = alphabet[random.IntN(len(alphabet))]
			}
			return string(out)
		}
	}
	const letters, digits, placeholder = "abcdefghijklmnopqrstuvwxyz", "0123456789", "generated-at-install-time"
	functions := template.FuncMap{
		"now":          func() time.Time { return time.Date(2025, time.January, 1, 0, 0, 0, 0, time.UTC) },
		"ago":          func(any) string { return "0s" },
		"randAlpha":    pick(letters),
		"randAlphaNum": pick(letters),
		"randAscii":    pick(letters),
		"randNumeric":  pick(digits),
		"randBytes":    func(length int) string { return base64.StdEncoding.EncodeToString([]byte(pick(letters)(length))) },
		"randInt":      func(low, high int) int { return low + random.IntN(high-low) },
		"shuffle":      func(text string) string { return text },
		"uuidv4":       func() string { return fmt.Sprintf("00000000-0000-4000-8000-%012x", random.Int64N(1<<48)) },
		"keys":         sortedKeys,
		"values": func(dict map[string]any) []any {
			out := []any{}
			for _, key := range sortedKeys(dict) {
				out = append(out, dict[key])
			}
			return out
		},
	}
	for _, name := range []string{"genPrivateKey", "bcrypt", "htpasswd", "encryptAES"} {
		functions[name] = func(...any) string { return placeholder }
	}
	for _, name := range []string{"genCA", "genSelfSignedCert", "genSignedCert"} {
		functions[name] = func(...any) any { return struct{ Cert, Key string }{placeholder, placeholder} }
		functions[name+"WithKey"] = functions[name]
	}
	functions["buildCustomCert"] = functions["genCA"] // the original would reject a placeholder
	return functions
}

func sortedKeys(dicts ...map[string]any) []string {
	out := []string{}
	for _, dict := range dicts {
		for key := range dict {
			out = append(out, key)
		}
	}
	slices.Sort(out)
	return out
}
