package gatewayapi

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// idle notes what has no effect, once.
func (t *translation) idle(of *snapshot.Meta, field, rule string, accepted bool, why string) {
	t.tellIdle(result.Idle{Object: of.Ref(), Field: field, Rule: rule, Text: why, Accepted: accepted})
}

// lacking notes what has no effect because the input lacks something.
func (t *translation) lacking(of *snapshot.Meta, field, rule string, missing owner, then string) {
	t.tellIdle(result.Idle{Object: of.Ref(), Field: field, Rule: rule, Text: "the input has no " + missing.String() + then, Missing: missing.ref()})
}

func (t *translation) tellIdle(one result.Idle) {
	if !t.told[one] {
		t.told[one] = true
		t.out.Idle = append(t.out.Idle, one)
	}
}

// tellClass notes an object whose class nobody has: where the input has other classes,
// or the name is nearly the one that istiod serves. Else it is for another controller,
// which brings its own.
func (t *translation) tellClass(of *snapshot.Meta, field, rule, kind, name, served string) {
	some := false
	for _, o := range t.Objects {
		if o.Kind == kind && o.Name == name {
			return
		}
		some = some || o.Kind == kind
	}
	switch {
	case name == served && !some:
		t.lacking(of, field, rule, owner{kind, "", name}, ", which istiod needs to manage this resource")
	case snapshot.Nearly(name, served) && name != served:
		t.idle(of, field, rule, false, kind+" "+name+" not found. Did you mean "+served+"?")
	case some:
		t.lacking(of, field, rule, owner{kind, "", name}, ", so istiod ignores this resource")
	}
}
