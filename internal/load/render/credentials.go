package render

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/git/revision"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

var (
	// credentialGroup is stricter than credentialName, which also matches the sections of Keycloak and cert-manager.
	credentialGroup = regexp.MustCompile(`(?i)^(secret(s|data|env|values)?|\w*(credentials?|creds|passwords?|tokens?|apikeys?))$`)
	// referenceKey matches the keys of such a group that locate a credential instead of containing one.
	referenceKey        = regexp.MustCompile(`(?i)(name|namespace|host|port|enabled|create)$`)
	shortCredentialName = regexp.MustCompile(`(?i:(^|[_.-])(pass|pw|pwd|passphrase|authorization))$|[a-z](Pass|Pw|Pwd|Passphrase)$`)
	embeddedCredential  = regexp.MustCompile(`(?i)(password|pwd|secret|token|key|sig)=[^\s;&]|^[^\s:/]+:\S+@tcp\(|^bearer |PRIVATE KEY-`)
)

// isIgnoredByGit reports whether Git ignores a file of the working tree. Such files often contain credentials, and CI does not have them.
func isIgnoredByGit(ctx context.Context, file source.Path) bool {
	if file.InTree() || !file.InGit() {
		return false
	}
	repo, err := revision.Open(ctx, file.Root().Key())
	return err == nil && repo.Ignores(ctx, ":(literal)"+file.Resolved().From(file.Root()))
}

// hideValues replaces the selected strings and numbers with placeholders. It modifies maps and lists in place.
func hideValues(keys []string, value any, selects func(keys []string, value string) bool) any {
	switch v := value.(type) {
	case map[string]any:
		variable, isVariable := v["name"].(string)
		for key, field := range v {
			switch {
			case key == "value" && isVariable:
				v[key] = hideValues(append(keys, variable), field, selects)
			case key == "value" && len(keys) > 0:
				v[key] = hideValues(keys, field, selects)
			default:
				v[key] = hideValues(append(keys, key), field, selects)
			}
		}
	case []any:
		for i := range v {
			v[i] = hideValues(keys, v[i], selects)
		}
	case string, float64:
		if selects(keys, fmt.Sprint(v)) {
			return source.Placeholder(keys[len(keys)-1])
		}
	}
	return value
}

func looksLikeCredential(keys []string, value string) bool {
	key := keys[len(keys)-1]
	hasCredentialName := credentialName.MatchString(key) && !strings.HasSuffix(key, "Name") || shortCredentialName.MatchString(key)
	isInCredentialGroup := slices.ContainsFunc(keys, credentialGroup.MatchString) && !referenceKey.MatchString(key)
	return hasCredentialName || isInCredentialGroup || urlCredentials.MatchString(value) || embeddedCredential.MatchString(value)
}

// hideSecretValues replaces the inline values that the release's chart writes only to Secrets, whatever their keys are.
func (r *run) hideSecretValues(ctx context.Context, release *DeclaredRelease) {
	if release == nil || !slices.ContainsFunc(release.Values, func(v DeclaredValues) bool { return len(v.Inline) > 0 }) {
		return
	}
	dir := source.Open(r.Tree, ".")
	if !dir.Join(release.Chart).IsDir() {
		return
	}
	s := &step{run: r, keepsSecrets: true, entry: &entry{kind: releaseEntry, path: dir, top: dir, named: true, release: release}}
	s.declaredRelease(ctx)
	var secrets, others []byte
	for _, doc := range s.docs {
		var secret struct{ Data, StringData map[string]any }
		if doc.Kind != "Secret" || doc.Decode(&secret) != nil {
			others = append(others, doc.Text...)
			continue
		}
		for _, value := range secret.Data {
			decoded, _ := base64.StdEncoding.DecodeString(fmt.Sprint(value)) // the value is also compared as it is
			secrets = fmt.Appendln(secrets, value, string(decoded))
		}
		for _, value := range secret.StringData {
			secrets = fmt.Appendln(secrets, value)
		}
	}
	const minLength = 6 // shorter values, such as "true", occur in a Secret by chance
	for _, values := range release.Values {
		hideValues(nil, values.Inline, func(_ []string, value string) bool {
			return len(value) >= minLength && bytes.Contains(secrets, []byte(value)) && !bytes.Contains(others, []byte(value))
		})
	}
}
