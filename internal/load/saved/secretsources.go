package saved

import "github.com/mesh-audit/mesh-audit/internal/resource/snapshot"

func secretSource(c *coder, s *snapshot.SecretSource) {
	c.row(&s.Object, &s.Secret, &s.AnyNamespace)
	list(c, &s.DNSNames, (*coder).text)
}
