//go:build linux

package live

import (
	"strings"
	"sync"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	sds "github.com/envoyproxy/go-control-plane/envoy/service/secret/v3"
	"google.golang.org/protobuf/types/known/anypb"
)

const secretType = "type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.Secret"

// xdsServer serves fixed resources to one proxy, in place of istiod and the Istio agent.
type xdsServer struct {
	discovery.UnimplementedAggregatedDiscoveryServiceServer
	sds.UnimplementedSecretDiscoveryServiceServer
	resources []*discovery.Resource
	secret    func(name string) (*anypb.Any, error)

	mutex      sync.Mutex
	rejections []string

	sending sync.Mutex // guards resources and stream
	stream  discovery.AggregatedDiscoveryService_DeltaAggregatedResourcesServer
}

// DeltaAggregatedResources responds once to each subscription.
func (s *xdsServer) DeltaAggregatedResources(stream discovery.AggregatedDiscoveryService_DeltaAggregatedResourcesServer) error {
	subscribed := map[string]bool{}
	for {
		request, err := stream.Recv()
		if err != nil {
			return err
		}
		if failure := request.GetErrorDetail(); failure != nil {
			s.mutex.Lock()
			s.rejections = append(s.rejections, failure.GetMessage())
			s.mutex.Unlock()
		}
		url := request.GetTypeUrl()
		all := !subscribed[url] && (strings.HasSuffix(url, ".Cluster") || strings.HasSuffix(url, ".Listener") || strings.Contains(url, "/istio."))
		subscribed[url] = true
		if err := s.respond(stream, request, all); err != nil {
			return err
		}
	}
}

func (s *xdsServer) respond(
	stream discovery.AggregatedDiscoveryService_DeltaAggregatedResourcesServer, request *discovery.DeltaDiscoveryRequest, all bool,
) (err error) {
	s.sending.Lock()
	defer s.sending.Unlock()
	s.stream = stream
	response := &discovery.DeltaDiscoveryResponse{TypeUrl: request.GetTypeUrl(), Nonce: "1"}
	if response.Resources, err = s.lookUp(response.GetTypeUrl(), request.GetResourceNamesSubscribe(), all); err != nil {
		return err
	}
	if !all && len(response.GetResources()) == 0 {
		return nil
	}
	return stream.Send(response)
}

func (s *xdsServer) lookUp(url string, names []string, all bool) (found []*discovery.Resource, err error) {
	wanted := map[string]bool{}
	for _, name := range names {
		if wanted[name] = true; url == secretType {
			secret, err := s.secret(name)
			if err != nil {
				return nil, err
			}
			found = append(found, &discovery.Resource{Name: name, Resource: secret})
		}
	}
	for _, r := range s.resources {
		if r.GetResource().GetTypeUrl() == url && (all || wanted[r.GetName()]) {
			found = append(found, r)
		}
	}
	return found, nil
}

// StreamSecrets serves the workload's certificate and the root certificate.
func (s *xdsServer) StreamSecrets(stream sds.SecretDiscoveryService_StreamSecretsServer) error {
	for {
		request, err := stream.Recv()
		if err != nil {
			return err
		}
		if request.GetResponseNonce() != "" {
			continue
		}
		found, err := s.lookUp(secretType, request.GetResourceNames(), false)
		if err != nil {
			return err
		}
		response := &discovery.DiscoveryResponse{TypeUrl: secretType, Nonce: "1", VersionInfo: "1"}
		for _, r := range found {
			response.Resources = append(response.Resources, r.GetResource())
		}
		if err := stream.Send(response); err != nil {
			return err
		}
	}
}
