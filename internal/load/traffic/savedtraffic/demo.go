package savedtraffic

import _ "embed" // for the demo's metrics

// ShopDemo has the requests of the shop demo with dates, so that the demo can show a backtest.
//
//go:embed demo.json
var ShopDemo []byte
