package connectapi

import "regexp"

// Endpoint says which settings a connector gets when a pipeline names it by a URL.
type Endpoint struct {
	Schemes []string `json:"schemes"`           // such as "postgres"
	Example string   `json:"example,omitempty"` // a whole URL, for help and errors

	// Needs are the parts that the URL must have, such as "host".
	Needs []string `json:"needs,omitempty"`

	// Settings are the connector's settings. Their values may contain these parts:
	//
	//	{host} {port} {user} {password}   of the URL, decoded; a host of IPv6 has its brackets
	//	{path}                            with its first slash
	//	{database}                        the path without its first slash
	//	{query}                           what follows the question mark, as it is
	//	{query.NAME}                      one parameter of that, decoded
	//	{pipeline}                        the pipeline's name
	//	{id}                              lower-case letters and digits that no other pipeline has
	//	{number}                          the same as a number from 10,000 to 2^31
	//
	// {PART|TEXT} stands for TEXT if the part is empty. A setting whose value is empty is left out. A part may be a reference to
	// a secret, which the worker resolves later. A pipeline refuses a parameter of the query that no setting uses.
	Settings map[string]string `json:"settings"`
}

var endpointPart = regexp.MustCompile(`\{([a-z]+(?:\.[\w.-]+)?)(?:\|([^{}]*))?\}`)

// Fill returns the settings for the parts of a URL, which part returns by their names.
func (e Endpoint) Fill(part func(name string) string) map[string]string {
	settings := map[string]string{}
	for key, template := range e.Settings {
		value := endpointPart.ReplaceAllStringFunc(template, func(placeholder string) string {
			match := endpointPart.FindStringSubmatch(placeholder)
			if text := part(match[1]); text != "" {
				return text
			}
			return match[2]
		})
		if value != "" {
			settings[key] = value
		}
	}
	return settings
}
