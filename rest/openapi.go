package rest

import (
	_ "embed"
	"net/http"
	"sync"

	"github.com/gin-gonic/gin"
	"go.yaml.in/yaml/v4"
)

//go:embed openapi.yaml
var openAPISource []byte

var openAPIDocument = sync.OnceValues(func() ([]byte, error) {
	var document map[string]any
	if err := yaml.Unmarshal(openAPISource, &document); err != nil {
		return nil, err
	}
	return encode(document)
})

func routeOpenAPI(engine *gin.Engine) { engine.GET("/openapi.json", respond(getOpenAPI)) }

func getOpenAPI(*gin.Context) (response, error) {
	document, err := openAPIDocument()
	return response{status: http.StatusOK, encoded: document}, err
}
