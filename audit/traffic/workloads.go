package traffic

// Workloads returns the possible names of the clients and of the other proxies that reported, as "namespace/name".
// A name can be repeated. s can be nil.
func (s *Seen) Workloads() (names []string) {
	if s == nil {
		return nil
	}
	add := func(namespace string, workloads []string) {
		for _, name := range workloads {
			names = append(names, namespace+"/"+name)
		}
	}
	for i := range s.records {
		add(s.records[i].Namespace, s.records[i].Workloads)
	}
	for i := range s.sources {
		for _, proxy := range s.sources[i].proxies {
			add(proxy.namespace, proxy.workloads)
		}
	}
	return names
}
