package prometheus

import (
	"cmp"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"

	"github.com/prometheus/common/config"

	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
)

// tenantHeader selects a tenant of Mimir or Cortex. It is not a credential.
const tenantHeader = "X-Scope-Orgid"

// HTTPConfig has the credentials, headers and TLS settings for a server. The zero value has none.
type HTTPConfig struct{ file *config.HTTPClientConfig }

var (
	quotedValue = regexp.MustCompile("(?s) (`.*?`|\".*\"|'.*')")
	// A missing space, as in {credentials:TOKEN}, makes a value part of an unknown key.
	valueInKey = regexp.MustCompile(`(field [a-z_]*)(?:[^a-z_].*)?( not found)`)
)

// ReadHTTPConfig reads a file in the format of promtool's --http.config.file. Errors omit the file's values.
func ReadHTTPConfig(name string) (HTTPConfig, error) {
	text, err := userfile.Read(name, userfile.Config)
	if err != nil {
		return HTTPConfig{}, err
	}
	file, err := config.LoadHTTPConfig(string(text))
	if err != nil {
		problem := valueInKey.ReplaceAllString(quotedValue.ReplaceAllString(err.Error(), ""), "$1$2")
		return HTTPConfig{}, fmt.Errorf("%s is not a valid HTTP configuration file: %s", name, problem)
	}
	file.SetDirectory(filepath.Dir(name))
	return HTTPConfig{file}, nil
}

// transport connects directly, or through the proxy that the file or the environment specifies.
func (c HTTPConfig) transport() (http.RoundTripper, error) {
	settings := c.settings()
	settings.ProxyFromEnvironment = settings.ProxyURL.URL == nil
	return config.NewRoundTripperFromConfig(settings, "mesh-audit", config.WithUserAgent("mesh-audit"))
}

// transportThrough opens every connection with dial.
func (c HTTPConfig) transportThrough(dial config.DialContextFunc) (http.RoundTripper, error) {
	settings := c.settings()
	settings.ProxyConfig = config.ProxyConfig{}
	return config.NewRoundTripperFromConfig(settings, "mesh-audit", config.WithUserAgent("mesh-audit"), config.WithDialContextFunc(dial))
}

func (c HTTPConfig) settings() config.HTTPClientConfig {
	if c.file == nil {
		return config.DefaultHTTPClientConfig
	}
	return *c.file
}

func (c HTTPConfig) usesTLS() bool { return c.settings().TLSConfig != config.TLSConfig{} }

// needsOwnConnection reports whether the API server's Service proxy would drop a setting.
// That proxy consumes the Authorization header, and makes its own TLS connection.
func (c HTTPConfig) needsOwnConnection() bool {
	s := c.settings()
	return s.BasicAuth != nil || s.Authorization != nil || s.OAuth2 != nil || c.usesTLS()
}

func (c HTTPConfig) headers() *config.Headers {
	return cmp.Or(c.settings().HTTPHeaders, &config.Headers{})
}

func (c HTTPConfig) mightHaveCredentials() bool {
	for name := range c.headers().Headers {
		if http.CanonicalHeaderKey(name) != tenantHeader {
			return true
		}
	}
	return c.needsOwnConnection()
}
