package report

import "github.com/mesh-audit/mesh-audit/audit/result"

// unknownEffect is the section of changed objects that istiod reads and that are not,
// or not wholly, modelled.
const unknownEffect result.ChangeKind = "effect not known"

const unknownTitle = "Changes with an unknown effect (not modeled by mesh-audit)"

// unknown are the inputs whose effect is not known.
func (v *diffView) unknown() []*result.Input {
	var out []*result.Input
	for i := range v.Inputs {
		if v.Inputs[i].Unknown && v.Inputs[i].Accepted == nil {
			out = append(out, &v.Inputs[i])
		}
	}
	return out
}

func (f *findings) unknown() {
	for _, in := range f.view.unknown() {
		f.add(unknownEffect, []*result.Input{in}, "mesh-audit does not model this change, so its effect on proxies is unknown")
	}
}
