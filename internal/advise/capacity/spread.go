package capacity

import "k8s.io/apimachinery/pkg/util/intstr"

// mostFollowed bounds the pods whose restart is followed one by one; beyond it
// the ratio hardly changes.
const mostFollowed = 500

// restart is how many times its even share of connections the fullest pod has on the way
// through a rolling update, where new pods are ready one after another: an old one goes
// whenever more are ready than maxUnavailable demands (k8s.io/kubernetes
// pkg/controller/deployment/rolling.go). A connection stays until its pod ends, and then
// goes to any pod that is ready: evenly, here.
func restart(pods int, surge, unavailable string) float64 {
	pods = min(pods, mostFollowed)
	fewest := pods - part(unavailable, pods, false)
	if fewest == pods && part(surge, pods, true) == 0 {
		fewest-- // as Kubernetes does
	}
	old, fullest := 1.0, 1.0 // shares of an old pod, and of any
	var fresh []float64      // of the new pods that are ready
	for left := pods; left > 0; {
		for left > 0 && left+len(fresh) > fewest {
			left--
			if left+len(fresh) == 0 {
				return fullest // nobody is left: the new pods begin together
			}
			moved := old / float64(left+len(fresh))
			for i := range fresh {
				fresh[i] += moved
				fullest = max(fullest, fresh[i])
			}
			if old += moved; left > 0 {
				fullest = max(fullest, old)
			}
		}
		fresh = append(fresh, 0)
	}
	return fullest
}

// part is a number of pods, written as such or as a percentage.
func part(text string, pods int, up bool) int {
	value := intstr.Parse(text)
	n, err := intstr.GetScaledValueFromIntOrPercent(&value, pods, up)
	if err != nil {
		return 0
	}
	return max(n, 0)
}
