package traffic

import (
	"slices"
	"strings"
	"testing"
)

func TestPossibleClientsOmitsNoMatch(t *testing.T) {
	names := strings.Fields("db db.shop db-0.db db-0.db.shop db.shop.svc.cluster.local db-0.db.shop.svc.cluster.local api.example 10.0.0.1")
	for _, observed := range append(names, "*.example") {
		seen := &Seen{base: registry{aliases: map[string][]string{"10.0.0.1": {"api.example"}}}}
		if err := seen.Read(strings.NewReader("shop,other,cart.shop\nshop,web," + observed)); err != nil {
			t.Fatal(err)
		}
		for _, host := range names {
			got := seen.PossibleClients()(host)
			if seen.Called(host, []string{"shop/web"}) && !slices.Contains(got, "shop/web") || slices.Contains(got, "shop/other") {
				t.Errorf("%s observed as %s: got %q", host, observed, got)
			}
		}
	}
}
