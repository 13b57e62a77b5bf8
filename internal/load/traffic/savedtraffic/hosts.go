package savedtraffic

import "encoding/json"

// hostLabels can contain a hostname. For a ServiceEntry, Istio reports the host as the name of the service too.
var hostLabels = []string{"destination_service", "destination_service_name", "destination_canonical_service"}

// ReplaceHosts edits the hosts of each series, and merges the series that become equal.
func (f *File) ReplaceHosts(replace func(host string) string) error {
	for i := range f.Data.Result {
		s := &f.Data.Result[i]
		labels, err := s.Labels()
		if err != nil {
			return err
		}
		for _, name := range hostLabels {
			if labels[name] != "" {
				labels[name] = replace(labels[name])
			}
		}
		s.Metric, _ = json.Marshal(labels) // strings always have an encoding
	}
	f.Data.Result = merge(f.Data.Result)
	return nil
}
