package inventory_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func service(namespace, name string) snapshot.Key {
	return snapshot.Key{Kind: "Service", Namespace: namespace, Name: name}
}

var (
	pay      = snapshot.Key{Kind: "Namespace", Name: "pay"}
	ledger   = service("pay", "ledger")
	invoices = service("pay", "invoices")
	operator = snapshot.Key{Namespace: "pay"}
)

func keys(list ...snapshot.Key) []snapshot.Key { return list }

// The expected values follow "Missing resources" in docs/verdicts.md.
func TestObject(t *testing.T) {
	anywhere := func(snapshot.Key) bool { return true }
	for name, c := range map[string]struct {
		facts inventory.Facts
		want  inventory.Presence
	}{
		"defined":                 {inventory.Facts{Defined: keys(ledger)}, inventory.Present},
		"namespace not read":      {inventory.Facts{Defined: keys(pay, invoices), OnlyNamespace: "shop"}, inventory.Unknown},
		"mistyped":                {inventory.Facts{Defined: keys(service("pay", "ledgers")), Elsewhere: keys(operator)}, inventory.Absent},
		"omitted cluster":         {inventory.Facts{Complete: true, InOtherCluster: anywhere}, inventory.Unknown},
		"cluster export":          {inventory.Facts{Complete: true, Elsewhere: keys(operator)}, inventory.Absent},
		"operator":                {inventory.Facts{Defined: keys(pay, invoices), Elsewhere: keys(operator)}, inventory.Unknown},
		"described namespace":     {inventory.Facts{Defined: keys(pay, invoices)}, inventory.Absent},
		"source without a target": {inventory.Facts{Defined: keys(pay, invoices), Elsewhere: keys(snapshot.Key{})}, inventory.ProbablyAbsent},
		"only other Services":     {inventory.Facts{Defined: keys(invoices)}, inventory.ProbablyAbsent},
		"only the Namespace":      {inventory.Facts{Defined: keys(pay)}, inventory.Unknown},
		"nothing":                 {inventory.Facts{}, inventory.Unknown},
	} {
		got := inventory.New(c.facts).Object(ledger)
		if decided := c.want == inventory.Present || c.want == inventory.Absent; got.Presence != c.want || decided != (got.Reason == "") {
			t.Errorf("%s: got %+v, want presence %d", name, got, c.want)
		}
	}
}

func TestHost(t *testing.T) {
	inv := inventory.New(inventory.Facts{Defined: keys(pay, ledger), Domain: "cluster.local", DomainAssumed: true})
	for host, want := range map[string]inventory.Presence{
		"ledger.pay.svc.cluster.local":      inventory.Present,
		"refunds.pay.svc.cluster.local":     inventory.Absent,
		"var-backend.pay.svc.cluster.local": inventory.Unknown,
		"ledger.pay":                        inventory.Absent,
		"ledger.pay.svc":                    inventory.Absent,
		"ledger.pay.svc.cluster.loca":       inventory.Absent,
		"ledger.pay.svc.corp.internal":      inventory.Unknown,
		"api.example.com":                   inventory.ProbablyAbsent,
	} {
		if got := inv.Host(host); got.Presence != want {
			t.Errorf("%s: got %+v, want presence %d", host, got, want)
		}
	}
}

func TestDeletedResourceIsAbsent(t *testing.T) {
	head := inventory.New(inventory.Facts{Elsewhere: keys(operator)})
	if got := head.Object(ledger); got.Presence != inventory.Unknown {
		t.Fatalf("without the base: got %+v, want Unknown", got)
	}
	head.Adopt(inventory.New(inventory.Facts{Defined: keys(ledger)}))
	if got := head.Object(ledger); got.Presence != inventory.Absent {
		t.Errorf("with the base: got %+v, want Absent", got)
	}
}
