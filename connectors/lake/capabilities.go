package lake

import connectapi "github.com/penstockio/penstock/connect-api"

var capabilities = &connectapi.Capabilities{
	URLSchemes: []string{"parquet"},

	AppendsOnly: connectapi.Always,
}
