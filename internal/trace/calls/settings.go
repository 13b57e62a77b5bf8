package calls

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
)

// normalizations are the steps of path normalization. Each has a spelling that only it turns back into the usual one.
var normalizations = []struct {
	enabled        func(*hcmv3.HttpConnectionManager) bool
	usual, unusual string
	last           bool // replace the last occurrence, but never the leading slash
}{
	{enabled: (*hcmv3.HttpConnectionManager).GetMergeSlashes, usual: "/", unusual: "//"},
	{enabled: func(m *hcmv3.HttpConnectionManager) bool { return m.GetNormalizePath().GetValue() }, usual: "/", unusual: "/./"},
	{enabled: func(m *hcmv3.HttpConnectionManager) bool {
		action := m.GetPathWithEscapedSlashesAction()
		return action == hcmv3.HttpConnectionManager_UNESCAPE_AND_FORWARD || action == hcmv3.HttpConnectionManager_UNESCAPE_AND_REDIRECT
	}, usual: "/", unusual: "%2F", last: true},
}

// UsualPath undoes the spellings that SettingVariants uses.
func UsualPath(path string) string {
	path, query, hasQuery := strings.Cut(path, "?")
	for _, n := range normalizations {
		if n.last || strings.HasPrefix(path, n.unusual) {
			path = strings.Replace(path, n.unusual, n.usual, 1)
		}
	}
	if hasQuery {
		return path + "?" + query
	}
	return path
}

// SettingVariants returns variants of a request for the connection manager settings that differ
// between two meshes: an unnormalized path, or a protocol upgrade. Where the settings are equal,
// these requests would show nothing new.
func SettingVariants(sent Call, one, other []Rules) (variants []Call) {
	isTCP := func(r Rules) bool { return r.chain.manager == nil }
	if sent.Protocol != HTTP1 || sent.Header.Get("Upgrade") != "" || UsualPath(sent.Path) != sent.Path {
		return nil
	}
	one, other = slices.DeleteFunc(slices.Clone(one), isTCP), slices.DeleteFunc(slices.Clone(other), isTCP)
	if len(one) == 0 || len(other) == 0 {
		return nil
	}
	for _, n := range normalizations {
		enabled := func(r Rules) bool { return n.enabled(r.chain.manager.config) }
		if enabled(one[0]) == enabled(other[0]) && slices.ContainsFunc(one, enabled) == slices.ContainsFunc(other, enabled) {
			continue
		}
		variant, i := sent, 0
		if n.last {
			i = strings.LastIndex(withoutQuery(sent.Path), n.usual)
		}
		if i > 0 || !n.last {
			variant.Path = sent.Path[:i] + n.unusual + strings.TrimPrefix(sent.Path[i:], n.usual)
			variants = append(variants, variant)
		}
	}
	if slices.EqualFunc(one, other, sameUpgrades) {
		return variants
	}
	before, after := upgradesOf(one), upgradesOf(other)
	all := maps.Clone(before)
	maps.Copy(all, after)
	for _, protocol := range slices.Sorted(maps.Keys(all)) {
		if before[protocol] != after[protocol] && protocol != "connect" {
			variant := sent
			variant.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {protocol}}
			maps.Copy(variant.Header, sent.Header)
			variants = append(variants, variant)
		}
	}
	return variants
}

// sameUpgrades is a cheap test for the usual case. Equal configurations of connection managers are decoded only once.
func sameUpgrades(a, b Rules) bool {
	return a.chain.manager.config == b.chain.manager.config &&
		len(a.route.GetRoute().GetUpgradeConfigs())+len(b.route.GetRoute().GetUpgradeConfigs()) == 0
}

// upgradesOf returns the protocols that the proxies configure upgrades for. The value is false if any disables the upgrade.
func upgradesOf(along []Rules) map[string]bool {
	allowed := map[string]bool{}
	for i := range along {
		manager, route := along[i].chain.manager.config, along[i].route
		add := func(protocol string) {
			earlier, known := allowed[strings.ToLower(protocol)]
			r := &request{headers: map[string]string{"connection": "upgrade", "upgrade": protocol}}
			allowed[strings.ToLower(protocol)] = (earlier || !known) && upgradeAllowed(manager, route, r)
		}
		for _, config := range manager.GetUpgradeConfigs() {
			add(config.GetUpgradeType())
		}
		for _, config := range route.GetRoute().GetUpgradeConfigs() {
			add(config.GetUpgradeType())
		}
	}
	return allowed
}
