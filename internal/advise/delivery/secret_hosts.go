package delivery

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/savedtraffic"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// SecretHosts converts between the real hosts in traffic data and their forms in the rendered manifests,
// where a placeholder replaces each variable from a Secret.
type SecretHosts struct {
	secrets   Secrets
	values    map[string]string // by placeholder; only the secret values that are not ambiguous
	templates map[string]string // by real host
	public    sets.Set[string]  // the hosts and values that the repository already has in plain text
	ambiguous sets.Set[string]  // the values of the variables that match several hosts
	inMesh    sets.Set[string]
	wildcards []string         // of inMesh
	imported  sets.Set[string] // the egress hosts of the mesh's Sidecars

	fromAddresses sets.Set[string] // the variables whose values only an application's address and calls show

	unknown  []string         // the variables without a value, the likeliest part of a host first
	suspects []string         // the observed hosts that might contain such a value
	saved    sets.Set[string] // the label values that Redact has let pass
}

// flagsFor returns the flags that can supply the value of a variable.
func (h *SecretHosts) flagsFor(variable string) string {
	if h.fromAddresses.Has(variable) {
		return "--var " + variable + "=VALUE"
	}
	return "--on live or --var " + variable + "=VALUE"
}

func (h *SecretHosts) matchesWildcard(host string) bool {
	return slices.ContainsFunc(h.wildcards, func(wildcard string) bool { return hostname.Within(host, wildcard) })
}

// hide returns a host with placeholders instead of secret values.
func (h *SecretHosts) hide(host string) string {
	hidden := strings.ToLower(host)
	switch {
	case h.public.Has(hidden):
		return host
	case h.templates[hidden] != "":
		return h.templates[hidden]
	}
	placeholders := sets.List(sets.KeySet(h.values))
	for _, value := range h.secrets.values {
		for _, placeholder := range placeholders {
			if h.values[placeholder] == value {
				hidden = h.secrets.replace(hidden, value, placeholder)
			}
		}
	}
	if !snapshot.HasVariable(hidden) {
		return host
	}
	return hidden
}

// asInMesh returns the form of an observed host that the mesh defines or imports, or otherwise its real name.
func (h *SecretHosts) asInMesh(host string) string {
	actual := naming.FillPlaceholders(host, h.values)
	forms := []string{host, actual, h.hide(host)}
	for _, isDefined := range []func(string) bool{h.inMesh.Has, h.matchesWildcard, h.imported.Has} {
		if i := slices.IndexFunc(forms, isDefined); i >= 0 {
			return forms[i]
		}
	}
	return actual
}

// FillSavedHosts gives the hosts that were saved with a placeholder their real names, so that each host has one form.
// values are by placeholder. It returns the domains among them, which the placeholders show to be secret. It reads no repository.
func FillSavedHosts(seen *traffic.Seen, values map[string]string) Secrets {
	var secrets Secrets
	joined := sets.New[string]()
	for _, host := range filter(observedHosts(seen), snapshot.HasVariable) {
		for _, placeholder := range domainPlaceholder.FindAllString(host, -1) {
			value := values[placeholder]
			if !domainName.MatchString(value) {
				continue
			}
			secrets.add(value, naming.VariableOf(placeholder))
			if hasInsideLabel(host, placeholder) {
				joined.Insert(value)
			}
		}
	}
	secrets.domains = sets.New(secrets.values...).Difference(joined)
	seen.ReplaceHosts(func(host string) string { return naming.FillPlaceholders(host, values) })
	return secrets
}

// SecretInTrafficError reports traffic data in which a secret value cannot be replaced.
type SecretInTrafficError struct {
	variable    string
	isAmbiguous bool
	flags       string // see flagsFor
}

func (e *SecretInTrafficError) Error() string {
	if e.isAmbiguous {
		return fmt.Sprintf("several observed hosts might contain the value of ${%s}, which comes from a Secret. "+
			"To identify the value, add %s", e.variable, e.flags)
	}
	return fmt.Sprintf("the data contains the value of ${%s}, which comes from a Secret. "+
		"If that value can be committed, add it to the var setting", e.variable)
}

// Redact replaces the secret values in the hosts of a file. It returns a *SecretInTrafficError if one remains.
func (h *SecretHosts) Redact(file *savedtraffic.File) error {
	if h == nil || len(h.secrets.values)+len(h.suspects) == 0 {
		return nil
	}
	hosts := sets.New[string]()
	err := file.ReplaceHosts(func(host string) string {
		hidden := h.hide(host)
		hosts.Insert(strings.ToLower(hidden))
		return hidden
	})
	if err != nil {
		return err
	}
	// The file is JSON, so each label value is between quotes.
	texts := sets.New(strings.Split(strings.ToLower(string(file.Bytes())), `"`)...)
	remainingHosts := strings.Join(hosts.Difference(h.public).UnsortedList(), " ")
	// Other names, such as those of pods, can have a domain anywhere.
	otherTexts := strings.Join(texts.Difference(hosts).Difference(h.public).UnsortedList(), " ")
	for _, value := range h.secrets.values {
		variable := h.secrets.variables[value]
		isPublic := h.public.Has(value) || snapshot.HasVariable(value) || value == source.Placeholder(variable)
		lower := strings.ToLower(value)
		remains := h.secrets.occursIn(remainingHosts, lower) || strings.Contains(otherTexts, lower)
		if !isPublic && remains {
			return &SecretInTrafficError{variable, h.ambiguous.Has(value), h.flagsFor(variable)}
		}
	}
	h.saved = texts
	return nil
}
