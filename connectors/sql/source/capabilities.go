package source

import connectapi "github.com/penstockio/penstock/connect-api"

// The source has a topic prefix, but it sends rows and no changes.
var capabilities = &connectapi.Capabilities{
	Resources: []connectapi.Resource{{
		Kind:    "topic prefix",
		Setting: "topic.prefix",
		Name:    connectapi.Derived{"{topic.prefix}"},
		Harm:    "topic.prefix, so both can write to the same topics: give each its own",
	}},
}
