package calls

import (
	"testing"

	routerv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/router/v3"
	tcpv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/tcp_proxy/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
)

func TestMemoDecodesByTypeAndContent(t *testing.T) {
	m := &memo{}
	// The empty messages have the same encoding.
	for _, want := range []proto.Message{&routerv3.Router{}, &tcpv3.TcpProxy{}, &tcpv3.TcpProxy{StatPrefix: "a"}, &routerv3.Router{}} {
		config, err := anypb.New(want)
		if err != nil {
			t.Fatal(err)
		}
		got := m.unpack(config, want).message
		if !proto.Equal(got, want) || m.unpack(proto.CloneOf(config), want).message != got {
			t.Errorf("got %T %v, want one shared copy of %T %v", got, got, want, want)
		}
		if other := m.unpack(config, (*anypb.Any)(nil)).message; other != nil {
			t.Errorf("got %T, although the caller wants another type", other)
		}
	}
}
