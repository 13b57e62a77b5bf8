package genmesh

// compliance sets each COMPLIANCE_POLICY in turn, with cipher lists and curves for it to restrict.
func (g *gen) compliance(seed int64) {
	policies := []string{"unknown", "fips-140-2", "fips-140-3", "pqc"}
	g.istiodEnv["COMPLIANCE_POLICY"] = policies[seed%int64(len(policies))]
	if g.chance(70) {
		g.mesh["tlsDefaults"] = M{"ecdhCurves": L{"P-256", "X25519"}, "cipherSuites": L{"AES128-GCM-SHA256", "ECDHE-RSA-AES256-GCM-SHA384"}}
	}
	host := "partner.compliance.example"
	g.istio("networking", "ServiceEntry", system, "partner", M{
		"hosts": L{host}, "resolution": "DNS", "ports": L{M{"number": 8443, "name": "http", "protocol": "HTTP"}},
	})
	g.istio("networking", "DestinationRule", system, "partner", M{"host": host, "trafficPolicy": M{"tls": M{"mode": "SIMPLE"}}})
}
