package connectapi

import (
	"fmt"
	"regexp"
	"slices"
)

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
	//	{site}                            like {id} for the worker group, for a name that users must know before the first start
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

// Parts returns the names of the parts that the settings use, sorted.
func (e Endpoint) Parts() (names []string) {
	e.Fill(func(name string) string {
		names = append(names, name)
		return ""
	})
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

var (
	knownPart        = regexp.MustCompile(`^(?:host|port|user|password|path|database|query(?:\..+)?|pipeline|id|number|site)$`)
	wellFormedScheme = regexp.MustCompile(`^[a-z][a-z0-9+.-]*$`)
)

func (e Endpoint) check() error {
	isMalformed := func(scheme string) bool { return !wellFormedScheme.MatchString(scheme) }
	if len(e.Schemes) == 0 || slices.ContainsFunc(e.Schemes, isMalformed) {
		return fmt.Errorf("an endpoint needs schemes of URLs in lower case, not %.100q", e.Schemes)
	}

	for _, name := range append(e.Parts(), e.Needs...) {
		if !knownPart.MatchString(name) {
			return fmt.Errorf("the endpoint %s names the unknown part %.100q of a URL", e.Schemes[0], name)
		}
	}
	return nil
}
