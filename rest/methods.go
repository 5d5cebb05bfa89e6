package rest

import (
	"net/http"
	"slices"
	"strings"

	"github.com/gin-gonic/gin"
)

// headAsGet lets the handlers of GET answer HEAD too. The HTTP server leaves out the body.
func headAsGet(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodHead {
			r = r.Clone(r.Context())
			r.Method = http.MethodGet
		}
		next.ServeHTTP(w, r)
	})
}

// answerOtherMethod answers a call whose path only has handlers for other methods. gin has put those into the header Allow.
func answerOtherMethod(c *gin.Context) {
	methods := strings.Split(c.Writer.Header().Get("Allow"), ", ")
	if slices.Contains(methods, http.MethodGet) {
		methods = append(methods, http.MethodHead)
	}
	methods = append(methods, http.MethodOptions)
	c.Header("Allow", strings.Join(methods, ","))

	if c.Request.Method == http.MethodOptions {
		c.Data(http.StatusOK, "text/plain", []byte(strings.Join(methods, ", ")))
		return
	}
	abort(c, errNoSuchMethod)
}
