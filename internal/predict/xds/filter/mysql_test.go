package filter

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
)

// diff and scope -o envoy convert filters to JSON.
func TestMySQLFilterConvertsToJSON(t *testing.T) {
	text, err := protojson.Marshal(mysqlProxy("orders"))
	if err != nil || !strings.Contains(string(text), `"orders"`) {
		t.Errorf("got %s, %v", text, err)
	}
}
