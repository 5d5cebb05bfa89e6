package api

// PipelineKind describes a kind of source or target that a plugin offers, so that a form can ask for its URL.
type PipelineKind struct {
	Schemes []string `json:"schemes"`
	Systems []string `json:"systems,omitempty"` // the name of the system behind each scheme
	Example string   `json:"example,omitempty"`

	// Parts are those that the URL may have: host, port, user, password, database, path, query.NAME for one parameter,
	// and query for any. It must have those in Needs.
	Parts []string `json:"parts"`
	Needs []string `json:"needs,omitempty"`

	// Options are those of the keys replica_identity, schema and consistency that the plugin supports.
	Options []string `json:"options,omitempty"`

	// Features are those that work with this kind, by their names in the manual's "What works with what". A pipeline has
	// the features that both its source and its target list. A source that can only be polled lists none.
	Features []string `json:"features,omitempty"`

	// PolledFeatures are those of a source with changes: poll. A source that can't be polled lists none.
	PolledFeatures []string `json:"polled_features,omitempty"`
}
