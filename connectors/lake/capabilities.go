package lake

import connectapi "github.com/penstockio/penstock/connect-api"

var capabilities = &connectapi.Capabilities{
	URLSchemes: []string{"parquet"},
	Endpoints: []connectapi.Endpoint{{
		Schemes:  []string{"parquet"},
		Example:  "parquet:///var/lib/history",
		Needs:    []string{"path"},
		Settings: map[string]string{"location": "{path}"},
	}},

	AppendsOnly:   connectapi.Always,
	StoresOffsets: "replica.enabled=true",
}
