package rest

import (
	"net/http"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/rest/internal/console"
)

// consolePath is where the console is. All its links are relative, so that it also works below a path of a proxy.
const consolePath = "/ui/"

func routeConsole(engine *gin.Engine) {
	engine.GET(strings.TrimSuffix(consolePath, "/"), redirectToConsole)
	engine.GET(consolePath+"*file", func(c *gin.Context) {
		if !console.Serve(c.Writer, c.Request, strings.TrimPrefix(c.Param("file"), "/")) {
			abort(c, errNoSuchPath)
		}
	})
}

func redirectToConsole(c *gin.Context) {
	c.Header("Location", "."+consolePath)
	c.AbortWithStatus(http.StatusFound)
}

// leadBrowsersToConsole is for GET /. Java's clients name HTML by default, but not XHTML as browsers do.
func (h connectorHandlers) leadBrowsersToConsole(c *gin.Context) {
	if !h.hidesConsole && strings.Contains(c.GetHeader("Accept"), "application/xhtml+xml") {
		redirectToConsole(c)
	}
}
