package cause

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// AddPort returns the fix that adds a port to a Service whose ports all have names. It changes the name if that is invalid or in use.
func AddPort(svc *mesh.Service, name string, number int) result.Fix {
	name = portName(svc, name, number)
	return result.Fix{Object: svc.Ref, Field: "spec.ports", YAML: yamltext.Sprintf("- {name: %s, port: %d}", name, number)}
}

func isPortName(name string) bool { return len(validation.IsDNS1123Label(name)) == 0 }

// portName returns a valid and unused name. It keeps the prefix from which Istio takes the protocol.
func portName(svc *mesh.Service, name string, number int) string {
	const longestProtocol = "grpc-web"
	prefix, _, _ := strings.Cut(strings.ToLower(name), "-")
	switch {
	case strings.HasPrefix(strings.ToLower(name), longestProtocol):
		prefix = longestProtocol
	case !isPortName(prefix) || len(prefix) > len(longestProtocol):
		prefix = "port"
	}
	isTaken := func(p mesh.Port) bool { return p.Name == name }
	for suffix := number; !isPortName(name) || slices.ContainsFunc(svc.Ports, isTaken); suffix++ {
		name = fmt.Sprint(prefix, "-", suffix)
	}
	return name
}

// ExposeServer returns the fix that adds the port of a Gateway server to the gateway's Service.
// A Service with several ports must name them all, so the fix also names an unnamed port.
func (f *Finder) ExposeServer(svc *mesh.Service, server *scope.Server, number int) result.Fix {
	name := server.Spec.GetPort().GetName()
	if !isPortName(name) {
		name = strings.ToLower(server.Spec.GetPort().GetProtocol())
	}
	fix := AddPort(svc, name, number)
	key := snapshot.Key{Kind: svc.Ref.Kind, Namespace: svc.Namespace, Name: svc.ObjectName}
	written := snapshot.Find(f.mesh.Snapshot.In(svc.Ref.Cluster).Services, key)
	if written == nil || len(written.Spec.Ports) != 1 || written.Spec.Ports[0].Name != "" {
		return fix
	}
	fix.Field = "spec"
	fix.YAML = "ports:\n" + namedPort(&written.Spec.Ports[0]) + "\n" + fix.YAML
	return fix
}

// namedPort returns a list item for a port, with a name that declares no protocol. It omits the default values.
func namedPort(p *corev1.ServicePort) string {
	text := fmt.Sprintf("- {name: port-%d, port: %[1]d", p.Port)
	switch target := p.TargetPort; {
	case target.StrVal != "":
		text += yamltext.Sprintf(", targetPort: %s", target.StrVal)
	case target.IntVal != 0 && target.IntVal != p.Port:
		text += fmt.Sprint(", targetPort: ", target.IntVal)
	}
	if p.NodePort != 0 {
		text += fmt.Sprint(", nodePort: ", p.NodePort)
	}
	if p.Protocol != "" && p.Protocol != corev1.ProtocolTCP {
		text += ", protocol: " + string(p.Protocol)
	}
	if p.AppProtocol != nil {
		text += yamltext.Sprintf(", appProtocol: %s", *p.AppProtocol)
	}
	return text + "}"
}
