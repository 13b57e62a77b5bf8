package change

import (
	"reflect"
	"slices"
	"unique"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// setExample records the details of the request that a finding shows.
func (f *finding) setExample(v *verdict) {
	f.Host, f.PathBefore, f.PathAfter = f.key.host, reach.Steps(v.Before.Worst), reach.Steps(v.After.Worst)
	f.SeenRequest, f.withdrawn = v.observedRequest, v.After.Worst.IsWithdrawn()
}

// addRequest lists a request as one of those that a finding stands for. An acceptance must cover all of them.
func (c *collector) addRequest(f *finding, v *verdict, call *result.Call, key requestKey) {
	f.outsiderNames = append(f.outsiderNames, v.outsiders...)
	if !c.isReported {
		return
	}
	request := []result.AffectedRequest{{Call: *call, Methods: c.Methods(&v.Difference)}}
	if v.observedMethod != "" {
		request[0].Methods = []string{call.Method}
	}
	if f.requests[unique.Make(key)] {
		f.Requests = mergeRequests(f.Requests, request)
	} else {
		f.Requests = append(f.Requests, request...)
	}
}

// mergeRequests appends the requests that a list does not have yet.
func mergeRequests(list, more []result.AffectedRequest) []result.AffectedRequest {
	list = slices.Clip(list)
	for i := range more {
		r := &more[i]
		if !slices.ContainsFunc(list, func(known result.AffectedRequest) bool { return known.Path == r.Path && reflect.DeepEqual(&known, r) }) {
			list = append(list, *r)
		}
	}
	return list
}
