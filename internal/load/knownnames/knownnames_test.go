package knownnames_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load/knownnames"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func TestMatch(t *testing.T) {
	known := knownnames.Of(meshtest.Load(t, meshtest.Namespaces("shop", "data")+
		meshtest.Object("Service", "shop/cart", "ports: [{port: 80}]")+
		meshtest.Object("Service", "data/kafka", "clusterIP: None, ports: [{port: 9092}]")+
		meshtest.Object("ServiceEntry", "shop/bank", "hosts: ['*.bank.example'], ports: [{number: 443, name: tls, protocol: TLS}]"))[0])
	for word, want := range map[string]string{
		"cart": "cart", "cart.shop": "cart.shop", "kafka": "", "hunter2": "", "hunter2.data": "",
		"hunter2.kafka.data": "kafka.data", "hunter2.bank.example": "*.bank.example",
	} {
		if got := known.Match(snapshot.Address{Host: word, Weak: true}, "shop"); got != want {
			t.Errorf("%s: got %q, want %q", word, got, want)
		}
	}
	if !known.InNamespace("later.data") || known.InNamespace("later.example") {
		t.Error("InNamespace must accept only the names in a namespace of the mesh")
	}
}
