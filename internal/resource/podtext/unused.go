package podtext

import "strings"

// mayBeUnused reports whether other variables keep an application from connecting to an address itself:
// LEDGER_ENABLED=false for LEDGER_URL, or a forward proxy.
func mayBeUnused(setting string, a Address, siblings map[string]string) bool {
	prefix := setting[:strings.LastIndexByte(setting, '_')+1]
	disabled := prefix != "" && strings.EqualFold(siblings[prefix+"ENABLED"], "false")
	hasProxy := siblings["HTTPS_PROXY"] != "" || siblings["https_proxy"] != ""
	return disabled || hasProxy && a.Scheme == "https" && !strings.Contains(a.Host, ".svc") && !strings.EqualFold(setting, "https_proxy")
}

// withoutDisabledBlocks removes the nested YAML mappings that have "enabled: false".
func withoutDisabledBlocks(text string) string {
	const disabled = "enabled: false"
	if !strings.Contains(text, disabled) {
		return text
	}
	indentOf := func(line string) int { return len(line) - len(strings.TrimLeft(line, " ")) }
	var kept []string
	block := 0 // the indentation of the current disabled mapping
	for line := range strings.Lines(text) {
		if block > 0 && indentOf(line) >= block {
			continue
		}
		block = 0
		if strings.TrimSpace(line) == disabled {
			block = indentOf(line)
		}
		kept = append(kept, line)
		for block > 0 && len(kept) > 0 && indentOf(kept[len(kept)-1]) >= block {
			kept = kept[:len(kept)-1]
		}
	}
	return strings.Join(kept, "")
}
