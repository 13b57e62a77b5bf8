package diff

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// synthesizedJobSuffix replaces the timestamp in the name of the Job that owns a CronJob's synthesized Pod.
const synthesizedJobSuffix = "-00000000"

// addEditedCronJobs adds the CronJobs whose template changed, which their digests do not show. Each replaces its synthesized Pod.
func (c *comparer) addEditedCronJobs(synthesized []*result.Object) {
	for _, pod := range synthesized {
		name, isRun := strings.CutSuffix(pod.Owner.Name, synthesizedJobSuffix)
		cronJob := object{"CronJob", pod.Namespace, name, pod.Cluster}
		if _, listed := c.inputs.byObject[cronJob]; listed || !isRun {
			continue
		}
		was, is := c.base.object(cronJob), c.head.object(cronJob)
		if was == nil || is == nil || was.Template == nil || is.Template == nil {
			continue
		}
		in := result.Input{Kind: result.InputObject, Change: "changed", Base: was.Ref, Head: is.Ref}
		in.Fields = templateChanges("spec.jobTemplate.spec.template.", decoded(was.Template), decoded(is.Template))
		if len(in.Fields) == 0 {
			continue
		}
		i, hasPod := c.inputs.byObject[objectOf(pod.Ref)]
		if !hasPod {
			c.addObjects([]result.Input{in})
			continue
		}
		in.ID = c.out.Inputs[i].ID
		in.Digest, in.DigestOf = c.out.Inputs[i].Digest, pod.Ref
		c.out.Inputs[i] = in
		c.inputs.byObject[cronJob] = i
		delete(c.inputs.byObject, objectOf(pod.Ref))
	}
}
