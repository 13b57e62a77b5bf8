package placeholder

import (
	"slices"

	networking "istio.io/api/networking/v1alpha3"
	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
)

// unknownSubsets returns the subsets that routes name, if both the Service and its DestinationRule are outside the input.
func (x *index) unknownSubsets(b *backend, references []reference) (names []string) {
	if b.service != nil || len(x.rulesFor(b)) > 0 {
		return nil
	}
	for _, r := range references {
		if r.service == b.key && r.subset != "" && !slices.Contains(names, r.subset) {
			names = append(names, r.subset)
		}
	}
	return names
}

func (x *index) addRule(rule *networkingv1.DestinationRule) {
	service, isService := x.serviceOf(rule.Namespace, rule.Spec.GetHost())
	if isService {
		x.rules[service] = append(x.rules[service], rule)
	}
}

func (x *index) rulesFor(b *backend) []*networkingv1.DestinationRule {
	return slices.Clip(x.rules[b.key])
}

// assumedRule defines subsets that select all endpoints of a placeholder.
func assumedRule(b *backend) *networkingv1.DestinationRule {
	rule := &networkingv1.DestinationRule{TypeMeta: istioType("DestinationRule"), ObjectMeta: marked(b.key.Namespace, b.key.Name+"-subsets")}
	rule.Spec.Host = b.key.Name
	for _, name := range slices.Sorted(slices.Values(b.subsets)) {
		rule.Spec.Subsets = append(rule.Spec.Subsets, &networking.Subset{Name: name})
	}
	return rule
}
