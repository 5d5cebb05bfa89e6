package rest

import (
	"net/http"
	"slices"
	"strings"
)

// CrossOrigin says which pages of other origins may call the interface from a browser. The zero value allows
// none, as Kafka Connect does by default.
type CrossOrigin struct {
	Origins []string // "*" means all, but only while callers need no login
	Methods []string // that they may use; without any: GET, HEAD and POST

	needsLogin bool
}

// check reports whether a call comes from a page of an origin that the configuration allows to make it. Before some
// calls a browser sends a preflight request, to ask whether the page may make the call. check answers such a request
// itself, and then returns true for isAnswered.
func (o CrossOrigin) check(w http.ResponseWriter, r *http.Request) (isAllowed, isAnswered bool) {
	origin := r.Header.Get("Origin")
	isKnown := slices.Contains(o.Origins, origin) || !o.needsLogin && slices.Contains(o.Origins, "*")
	if origin == "" || !isKnown {
		return false, false
	}

	methods := o.Methods
	if len(methods) == 0 {
		methods = []string{http.MethodGet, http.MethodHead, http.MethodPost}
	}
	w.Header().Set("Access-Control-Allow-Origin", origin)
	w.Header().Add("Vary", "Origin")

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
