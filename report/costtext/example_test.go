package costtext_test

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/report/costtext"
)

func ExampleMeanBytes() {
	fmt.Println(costtext.MeanBytes(result.Totals{Bytes: 3000, Connections: 4}))
	// Output: 750
}
