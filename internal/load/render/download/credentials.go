package download

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"strings"

	"helm.sh/helm/v4/pkg/helmpath"
	"oras.land/oras-go/v2/registry/remote/auth"
	"oras.land/oras-go/v2/registry/remote/credentials"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
)

// userConfig is the user's Helm and Docker configuration. A file that cannot be read matters only if a server asks for credentials.
type userConfig struct {
	repositories        []helmRepository
	repositoriesProblem error
	tlsConfigs          once[helmRepository, *tls.Config]
	registries          once[string, auth.Credential]
}

// helmRepository is an entry that "helm repo add" writes.
type helmRepository struct {
	Name, URL, Username, Password string
	CertFile, KeyFile, CAFile     string
	SkipVerification              bool `json:"insecure_skip_tls_verify"`
	PassCredentials               bool `json:"pass_credentials_all"`
}

func (c *Client) userConfig() *userConfig {
	config, _ := c.config.get(struct{}{}, func() (*userConfig, error) {
		name := cmp.Or(os.Getenv("HELM_REPOSITORY_CONFIG"), helmpath.ConfigPath("repositories.yaml"))
		var file struct{ Repositories []helmRepository }
		text, err := userfile.Read(name, userfile.Config)
		if errors.Is(err, fs.ErrNotExist) {
			err = nil
		} else if err == nil && yaml.Unmarshal(text, &file) != nil { // the parser's message can quote a password
			err = fmt.Errorf("%s is not a valid Helm repositories file", name)
		}
		return &userConfig{repositories: file.Repositories, repositoriesProblem: err}, nil
	})
	return config
}

// RepositoryNamed returns the URL that "helm repo add" recorded for a name, or "".
func (c *Client) RepositoryNamed(name string) string {
	for _, repository := range c.userConfig().repositories {
		if repository.Name == name {
			return repository.URL
		}
	}
	return ""
}

// login is how the user authenticates to one repository.
type login struct {
	username, password string
	tls                *tls.Config
	command            string // adds credentials
	problem            error  // why the user's configuration could not be read
	passToArchives     bool   // also authenticate to the hosts that the index lists, but not to those that they redirect to
}

// repositoryLogin uses the most specific entry whose URL contains the repository.
func (u *userConfig) repositoryLogin(repository *url.URL) (login, error) {
	var best helmRepository
	for _, entry := range u.repositories {
		address, err := url.Parse(entry.URL)
		if err == nil && sameOrigin(address, repository) && len(entry.URL) > len(best.URL) &&
			strings.HasPrefix(repository.Path+"/", strings.TrimSuffix(address.Path, "/")+"/") {
			if best = entry; best.Username == "" && address.User != nil {
				best.Username = address.User.Username()
				best.Password, _ = address.User.Password()
			}
		}
	}
	config, err := u.tlsConfigs.get(best, best.tlsConfig)
	return login{best.Username, best.Password, config, "helm repo add --username", u.repositoriesProblem, best.PassCredentials}, err
}

// tlsConfig is nil if the defaults apply.
func (r helmRepository) tlsConfig() (config *tls.Config, err error) {
	if r.CAFile != "" || r.CertFile != "" || r.SkipVerification {
		config = &tls.Config{InsecureSkipVerify: r.SkipVerification} //nolint:gosec // the user chose this for the repository
	}
	if r.CertFile != "" {
		config.Certificates = make([]tls.Certificate, 1)
		if config.Certificates[0], err = tls.LoadX509KeyPair(r.CertFile, r.KeyFile); err != nil {
			return nil, fmt.Errorf("cannot load the client certificate of Helm repository %s: %w", r.Name, err)
		}
	}
	if r.CAFile != "" {
		text, err := userfile.Read(r.CAFile, userfile.Config)
		if config.RootCAs = x509.NewCertPool(); err != nil || !config.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("cannot load the CA certificate %s of Helm repository %s", r.CAFile, r.Name)
		}
	}
	return config, nil
}

// registryCredential prefers "helm registry login" to "docker login", as Helm does.
func (u *userConfig) registryCredential(ctx context.Context, host string) (auth.Credential, error) {
	return u.registries.get(host, func() (_ auth.Credential, problem error) {
		helmFile := cmp.Or(os.Getenv("HELM_REGISTRY_CONFIG"), helmpath.ConfigPath("registry", "config.json"))
		helm, helmErr := credentials.NewStore(helmFile, credentials.StoreOptions{})
		docker, dockerErr := credentials.NewStoreFromDocker(credentials.StoreOptions{})
		for _, config := range []struct {
			tool  string
			store *credentials.DynamicStore
			err   error
		}{{"Helm", helm, helmErr}, {"Docker", docker, dockerErr}} {
			var credential auth.Credential
			if config.err == nil {
				credential, config.err = credentials.Credential(config.store)(ctx, host)
			}
			if config.err != nil { // the library's message can quote a password
				problem = fmt.Errorf("the %s configuration is invalid, or its credential helper failed", config.tool)
			} else if credential != auth.EmptyCredential {
				return credential, nil
			}
		}
		return auth.EmptyCredential, problem
	})
}

// explain adds the next step to an authentication failure.
func (l login) explain(err error) error {
	status, ok := errors.AsType[*statusError](err)
	switch {
	case !ok || status.code != http.StatusUnauthorized && status.code != http.StatusForbidden:
		return err
	case l.problem != nil:
		return fmt.Errorf("%w, and %w", err, l.problem)
	case l.username != "":
		return fmt.Errorf("%w. Check the credentials, and update them with %q", err, l.command)
	}
	return fmt.Errorf("%w. Add credentials with %q", err, l.command)
}
