package file

import connectapi "github.com/penstockio/penstock/connect-api"

var sinkCapabilities = &connectapi.Capabilities{
	AppendsOnly: connectapi.Always,
}
