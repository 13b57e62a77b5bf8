package follow

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// Admission is how policies admit a call that they refuse.
type Admission struct {
	// Calls work, and are like the refused one but for what policies ask for: the same method
	// and path with headers, a token or another address of the client, else others that are
	// admitted. None: nobody may call so.
	Calls []calls.Call
	// By is the proxy whose policies ask for what cannot be made; nil: none does.
	By      *mesh.Proxy
	Missing string // what they ask for
}

// mostAdmitted bounds the calls of one caller that servers admit.
const mostAdmitted = 16

// Admitted finds how the policies on the way of a call admit it; refused: they refuse it as it
// is, by its ends. try takes a call through the same proxies.
func (f *Follower) Admitted(refusedCall calls.Call, ends []End, try func(calls.Call) ([]End, error)) (out Admission, refused bool, err error) {
	type attempt struct {
		call calls.Call
		ends []End
	}
	queue := []attempt{{refusedCall, ends}}
	for i := 0; i < len(queue) && i <= 4*mostAdmitted && len(out.Calls) < mostAdmitted; i++ {
		one := queue[i]
		admitted, by, is := f.admit(one.ends)
		switch {
		case !is && i == 0:
			return out, false, nil
		case !is && Worst(one.ends).Outcome.Fate >= calls.Refused:
			continue
		case !is:
			if one.call.Method == refusedCall.Method && one.call.Path == refusedCall.Path {
				return Admission{Calls: []calls.Call{one.call}}, true, nil
			}
			out.Calls = append(out.Calls, one.call)
			continue
		}
		if admitted.Missing != "" && out.By == nil {
			out.By, out.Missing = by.Proxy, admitted.Missing
		}
		for j := range admitted.Calls {
			next := carried(one.call, &by.Call, &admitted.Calls[j])
			if slices.ContainsFunc(queue, func(a attempt) bool { return a.call.Like(&next) }) {
				continue
			}
			ends, err := try(next)
			if err != nil {
				return out, true, err
			}
			queue = append(queue, attempt{next, ends})
		}
	}
	if len(out.Calls) > 0 {
		out.By, out.Missing = nil, ""
	}
	return out, true, nil
}

// admit finds the round in which policies refuse a call, and how they admit it there.
func (f *Follower) admit(ends []End) (out calls.Admission, at *Round, refused bool) {
	end := Worst(ends)
	at = end.Last()
	if !at.Branch.ByPolicy() {
		return out, at, false
	}
	by := calls.Client
	if len(end.Rounds) > 1 {
		by = calls.Through
	}
	out, refused = f.network.EnvoyOf(at.Proxy, at.Call.Via).Admit(at.Call, by)
	return out, at, refused
}

// carried makes a call one that comes to a proxy on its way not as it was, but as it has to be.
func carried(call calls.Call, was, is *calls.Call) calls.Call {
	if is.Method != was.Method {
		call.Method = is.Method
	}
	if is.Path != was.Path {
		call.Path = is.Path
	}
	if call.Via == calls.Direct {
		if from := is.CameFrom(); from != was.CameFrom() {
			call.Source = netip.AddrPortFrom(from, call.Source.Port())
		}
		if len(call.TLS) > 0 && len(is.TLS) > 0 && len(was.TLS) > 0 && is.TLS[0].Identity != was.TLS[0].Identity {
			call.TLS = slices.Clone(call.TLS)
			call.TLS[0].Identity = is.TLS[0].Identity
		}
		if is.Authority != was.Authority {
			call.Authority = is.Authority
			if len(call.TLS) > 0 { // clients name one host to the gateway and in the request
				call.TLS = slices.Clone(call.TLS)
				call.TLS[0].ServerName, _, _ = strings.Cut(is.Authority, ":")
			}
		}
	}
	if call.Header = call.Header.Clone(); call.Header == nil {
		call.Header = http.Header{}
	}
	for _, name := range calls.Differing(was.Header, is.Header) {
		if values := is.Header.Values(name); len(values) > 0 {
			call.Header[name] = values
		} else {
			delete(call.Header, name)
		}
	}
	return call
}
