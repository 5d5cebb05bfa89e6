package rest

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
)

// CrossOrigin says which pages of other origins may call the interface from a browser. The zero value allows
// none, as Kafka Connect does by default.
type CrossOrigin struct {
	Origins  []string         // "*" means all, but only while callers need no login
	Patterns []*regexp.Regexp // for further origins; see OriginPatterns
	Methods  []string         // that they may use; without any: GET, HEAD and POST

	needsLogin bool
}

// OriginPatterns compiles the origins that are regular expressions, as Kafka Connect allows them. An origin whose only
// special characters are dots, or the brackets of an IPv6 address, stands for itself.
func OriginPatterns(origins []string) (patterns []*regexp.Regexp, err error) {
	for _, origin := range origins {
		isPattern := strings.ContainsAny(strings.Replace(origin, "://[", "", 1), `*+?|([\{`)
		if !isPattern || origin == "*" {
			continue
		}

		pattern, err := regexp.Compile("(?i)^(?:" + origin + ")$")
		if err != nil {
			return nil, fmt.Errorf("access.control.allow.origin: %q is neither an origin nor a regular expression: %w", origin, err)
		}
		patterns = append(patterns, pattern)
	}
	return patterns, nil
}

func (o CrossOrigin) isKnown(origin string) bool {
	matches := func(pattern *regexp.Regexp) bool { return pattern.MatchString(origin) }
	return slices.Contains(o.Origins, origin) || slices.ContainsFunc(o.Patterns, matches) ||
		!o.needsLogin && slices.Contains(o.Origins, "*")
}

// check reports whether a call comes from a page of an origin that the configuration allows to make it. Before some
// calls a browser sends a preflight request, to ask whether the page may make the call. check answers such a request
// itself, and then returns true for isAnswered.
func (o CrossOrigin) check(w http.ResponseWriter, r *http.Request) (isAllowed, isAnswered bool) {
	origin := r.Header.Get("Origin")
	if len(o.Origins) > 0 {
		w.Header().Add("Vary", "Origin")
	}
	if origin == "" || !o.isKnown(origin) {
		return false, false
	}

	methods := o.Methods
	if len(methods) == 0 {
		methods = []string{http.MethodGet, http.MethodHead, http.MethodPost}
	}
	w.Header().Set("Access-Control-Allow-Origin", origin)

	isPreflight := r.Method == http.MethodOptions && r.Header.Get("Access-Control-Request-Method") != ""
	if isPreflight {
		headers := "X-Requested-With,Content-Type,Accept,Origin"
		if o.needsLogin {
			headers += ",Authorization"
		}
		w.Header().Set("Access-Control-Allow-Methods", strings.Join(methods, ","))
		w.Header().Set("Access-Control-Allow-Headers", headers)
		w.Header().Set("Access-Control-Max-Age", "1800")
		w.WriteHeader(http.StatusNoContent)
		return true, true
	}
	return slices.Contains(methods, r.Method), false
}
