package podtext

import (
	"slices"
	"strconv"
	"strings"
	"unicode"
)

type placedHost struct{ place, host string }

// PodOrdinal returns the ordinal and the Service in the name of a StatefulSet's pod, such as db-2.db.shop.
func PodOrdinal(host string) (ordinal int, service string, isPod bool) {
	pod, domain, _ := strings.Cut(host, ".")
	dash := strings.LastIndexByte(pod, '-')
	if dash < 0 || domain == "" {
		return 0, "", false
	}
	ordinal, err := strconv.Atoi(pod[dash+1:])
	service, _, _ = strings.Cut(domain, ".")
	return ordinal, service, err == nil
}

// hostLists groups the hosts of a value. In a file, each key has its own list.
type hostLists struct {
	isFile bool
	byKey  map[string][]string

	line int // of the last host
	key  string
}

// add ignores the digits in a key, so that server.1 and server.2 are one list. The items of all sequences are one list too.
func (l *hostLists) add(v value, host string) {
	if l.isFile && (l.byKey == nil || v.line != l.line) {
		l.line, l.key = v.line, ""
		if v.adjacent {
			l.key = strings.Join(strings.FieldsFunc(v.setting, unicode.IsDigit), "")
		}
	}
	if l.byKey == nil {
		l.byKey = map[string][]string{}
	}
	l.byKey[l.key] = append(l.byKey[l.key], host)
}

// addFirstPods records which of the hosts in a value are alternatives for each other.
func (s *scanner) addFirstPods(place, value string, lists map[string][]string) {
	isPod := func(host string) bool {
		_, _, ok := PodOrdinal(host)
		return ok
	}
	for _, hosts := range lists {
		switch {
		case !slices.ContainsFunc(hosts, isPod):
		case place != Args:
			s.addPodList(place, hosts)
		default:
			for _, text := range valuesByOption(value) {
				names := strings.FieldsFunc(text, endsName)
				isElsewhere := func(host string) bool { return !slices.Contains(names, host) && !slices.Contains(names, host+".") }
				s.addPodList(place, slices.DeleteFunc(slices.Clone(hosts), isElsewhere))
			}
		}
	}
}

// addPodList sets no FirstPod for the pods of a Service that the list also names, because any pod can respond to that name.
func (s *scanner) addPodList(place string, hosts []string) {
	first := map[string]int{} // by Service
	for _, host := range hosts {
		ordinal, service, isPod := PodOrdinal(host)
		if !isPod {
			service, _, _ = strings.Cut(host, ".")
			ordinal = -1
		}
		if known, isKnown := first[service]; !isKnown || ordinal+1 < known {
			first[service] = ordinal + 1
		}
	}
	if s.firstPods == nil {
		s.firstPods = map[placedHost]int{}
	}
	for _, host := range hosts {
		if _, service, isPod := PodOrdinal(host); isPod {
			key := placedHost{place, host}
			s.firstPods[key] = max(s.firstPods[key], first[service])
		}
	}
}

// valuesByOption joins the words that follow each option of a command. A repeated option is one list.
func valuesByOption(command string) map[string]string {
	values, option := map[string]string{}, ""
	for word := range strings.FieldsSeq(command) {
		if strings.HasPrefix(word, "-") {
			option, _, _ = strings.Cut(word, "=")
		}
		values[option] += " " + word
	}
	return values
}
